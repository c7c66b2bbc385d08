import type { Mutant } from '../mutant.ts';

/** Bugs in compaction, watches, leases and authorization. */
export const keyspaceMutants: readonly Mutant[] = [
  {
    name: 'compaction-drops-last-delete',
    about:
      'Compaction removes a delete at the compacted revision, which a watch from that revision then misses.',
    upstream: 'etcd-io/etcd#18089, etcd-io/etcd#19179',
    edits: [
      {
        file: 'src/mvcc/key-index.ts',
        find: 'this.isTombstone(at) && this.mainAt(at) < compactRevision ?',
        replace: 'this.isTombstone(at) && this.mainAt(at) <= compactRevision ?',
      },
    ],
    witnesses: ['scenarios/compaction-crash.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'scrub-under-paused-read',
    about: 'A compaction removes the records that a read in slices still needs.',
    edits: [
      {
        file: 'src/mvcc/store.ts',
        find: 'const pin = this.#compaction.pin();\n    try {',
        replace: 'const pin = { release() {} };\n    try {',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/paused-read.yaml'],
  },
  {
    name: 'revision-decreases-after-compaction',
    about:
      'A restart takes the revision from the newest record, although compaction has removed a later delete.',
    upstream: 'etcd-io/etcd#17780',
    edits: [
      {
        file: 'src/mvcc/key-index.ts',
        find: 'this.isTombstone(at) && this.mainAt(at) < compactRevision ?',
        replace: 'this.isTombstone(at) && this.mainAt(at) <= compactRevision ?',
      },
      {
        file: 'src/mvcc/store.ts',
        find: 'Math.max(last, this.compactRevision, 1)',
        replace: 'Math.max(last, 1)',
      },
    ],
    witnesses: ['scenarios/compaction-crash.yaml', 'bench/mutants/witnesses/store/compacted-delete.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'watch-replays-after-snapshot',
    about: 'After a snapshot, a watch starts again from its first revision.',
    upstream: 'etcd-io/etcd#15271',
    edits: [
      {
        file: 'src/mvcc/watch-hub.ts',
        find: 'this.#unsync(next, 0);',
        replace: 'this.#unsync(Math.min(next, ...[...this.#synced.members].map((each) => each.next)), 0);',
      },
    ],
    witnesses: ['scenarios/watch-time-travel.yaml'],
  },
  {
    name: 'progress-behind-watch-start',
    about: 'A lagging member sends a progress notification to a watch that starts at a later revision.',
    upstream: 'etcd-io/etcd#20221',
    edits: [
      {
        file: 'src/etcd/member/watch.ts',
        find: '    if (revision + 1 < this.#startRevision) return;\n',
        replace: '',
      },
    ],
    witnesses: ['scenarios/watch-time-travel.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'progress-ahead-of-events',
    about: 'A progress notification is sent to a watch that has not received all earlier events.',
    upstream: 'etcd-io/etcd#15220',
    edits: [
      {
        file: 'src/etcd/member/watch.ts',
        find: '!this.#progressRequested || !this.#watcher.synced ||',
        replace: '!this.#progressRequested ||',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/slow-watches.yaml'],
  },
  {
    name: 'slow-watch-skips-compacted-events',
    about: 'A watch that falls behind a compaction continues after it instead of being cancelled.',
    edits: [
      {
        file: 'src/mvcc/watch-hub.ts',
        find: '        else watcher.sink.compacted(revision(compactRevision));',
        replace: '        else {\n watcher.next = revision(compactRevision);\n this.#join(watcher);\n }',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/slow-watches.yaml'],
  },
  {
    name: 'deposed-leader-revokes-leases',
    about: 'A former leader keeps its lease timers, and revokes leases that its successor has renewed.',
    upstream: 'etcd-io/etcd#15247',
    edits: [
      {
        file: 'src/etcd/member/member.ts',
        find: '        this.#leases.tracker.demote();\n',
        replace: '',
      },
      {
        file: 'src/etcd/member/leases.ts',
        find: 'return this.#raft.leading\n      ?',
        replace: 'return true\n      ?',
      },
    ],
    witnesses: ['scenarios/slow-fsync-leader.yaml'],
  },
  {
    name: 'renewal-at-deposed-leader',
    about: 'A leader renews a lease without confirming that it still leads.',
    edits: [
      {
        file: 'src/etcd/member/lease-tracker.ts',
        find: '    await this.#options.confirmLeadership(id);\n    for (;;) {',
        replace: '    for (;;) {',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/deposed-lessor.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'revocation-is-not-atomic',
    about: 'Revoking a lease deletes each of its keys in a revision of its own.',
    edits: [
      {
        file: 'src/mvcc/store.ts',
        find: '    return ok(yield* this.#write(this.#writer.revoke(id, budget)));',
        replace:
          '    for (const key of this.leaseKeys(id)) this.deleteRange({ key });\n    return ok(yield* this.#write(this.#writer.revoke(id, budget)));',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/leases.yaml'],
  },
  {
    name: 'revoked-permission-stays-cached',
    about: "Revoking a role's permission does not clear the cache of its users' permissions.",
    edits: [
      {
        file: 'src/mvcc/auth/auth-store.ts',
        find: 'permissions: kept });\n    this.#merged.clear();',
        replace: 'permissions: kept });',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/permissions.yaml'],
    witnessSeeds: 10,
  },
];
