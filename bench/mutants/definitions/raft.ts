import type { Mutant } from '../mutant.ts';

/** Bugs in elections, replication, commitment and reads. */
export const raftMutants: readonly Mutant[] = [
  {
    name: 'ack-before-fsync',
    about: 'A member acknowledges and applies entries while their fsync is still in progress.',
    upstream: 'etcd-io/etcd#14370',
    edits: [
      {
        file: 'src/etcd/storage/durable-log.ts',
        find: 'if (mustSync) return this.#wal.sync().then(() => this.#updateStorage(entries, hardState));',
        replace: 'if (mustSync) this.#wal.sync().catch(() => {});',
      },
    ],
    witnesses: ['scenarios/single-node-lost-write.yaml'],
  },
];
