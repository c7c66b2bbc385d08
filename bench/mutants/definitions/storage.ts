import type { Mutant } from '../mutant.ts';

/** Bugs in the write-ahead log, snapshots, recovery and applying entries. */
export const storageMutants: readonly Mutant[] = [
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
  {
    name: 'segment-name-not-synced',
    about: "The log's directory is not synced after a new segment is named.",
    edits: [
      {
        file: 'src/wal/spare-segment.ts',
        find: '  await disk.syncDirectory(directory);\n',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/power-cycles.yaml'],
  },
  {
    name: 'segment-without-hard-state',
    about: 'A new segment does not repeat the hard state, so releasing older segments can lose the vote.',
    edits: [
      {
        file: 'src/wal/wal.ts',
        find: '  if (header !== undefined) records.push(header);\n',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/idle-restarts.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'recovery-trusts-page-cache',
    about:
      'After a failed fsync and a restart, the last frame is read from the page cache and never written again.',
    upstream: 'PostgreSQL, fsyncgate 2018',
    edits: [
      {
        file: 'src/wal/wal.ts',
        find: '    await file.write(end - bytes.length, bytes);\n',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/power-cycles.yaml'],
  },
  {
    name: 'replay-keeps-replaced-suffix',
    about: 'Recovery overwrites replaced entries one by one, and keeps the rest of the old suffix.',
    edits: [
      {
        file: 'src/etcd/storage/durable-log.ts',
        find: 'entries.length = at;\n        if (entry.index > start.index) entries.push(entry);',
        replace: 'if (entry.index > start.index) entries[at] = entry;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/restart-after-overwrite.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'snapshot-without-fsync',
    about: 'A received snapshot replaces the log before its contents are synced.',
    edits: [
      {
        file: 'src/etcd/peer/snapshot-transfer.ts',
        find: '        await must(backend).flush();\n',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/snapshot-over-suffix.yaml'],
  },
  {
    name: 'log-truncated-before-backend-sync',
    about: 'The log is truncated before the applied state is synced.',
    edits: [
      {
        file: 'src/etcd/member/log-applier.ts',
        find: '      await machine.backend.flush();\n',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/power-cycles.yaml'],
  },
  {
    name: 'applied-index-ahead-of-data',
    about: "The next entry's index is stored as applied before its changes are, so a crash skips the entry.",
    upstream: 'etcd-io/etcd#13766',
    edits: [
      {
        file: 'src/etcd/member/log-applier.ts',
        find: '    state.machine.commit();\n',
        replace: '    state.machine.commit(state.log.entries(state.appliedIndex + 1)[0]);\n',
      },
      {
        file: 'src/etcd/storage/state-machine.ts',
        find: 'commit(): void {\n    writeApplied(this.backend, this.#applied);',
        replace:
          'commit(next): void {\n    writeApplied(this.backend, { ...this.#applied, index: next?.index ?? this.#applied.index });',
      },
    ],
    witnesses: ['scenarios/inconsistent-revision.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'defragment-loses-applied-index',
    about:
      'Defragmentation stores the data with an outdated applied index, so a crash applies entries twice.',
    upstream: 'etcd-io/etcd#14685',
    edits: [
      {
        file: 'src/etcd/storage/state-machine.ts',
        find: '  commit(): void {\n',
        replace:
          '  commitOutdated(): void {\n    writeApplied(this.backend, this.outdated ?? this.#applied);\n    this.backend.commit();\n  }\n\n  commit(): void {\n    if (this.latest !== this.#applied) this.outdated = this.latest;\n    this.latest = this.#applied;\n',
      },
      {
        file: 'src/etcd/member/member.ts',
        find: '    this.metrics.defragmenting++;\n',
        replace:
          '    this.metrics.defragmenting++;\n    if (this.applied > this.#state.snapshotIndex) this.#state.machine.commitOutdated();\n',
      },
    ],
    witnesses: ['scenarios/defrag-crash.yaml'],
    witnessSeeds: 10,
  },
  {
    name: 'emptied-member-accepted',
    about: 'A member that restarts on an emptied disk rejoins under its old ID.',
    edits: [
      {
        file: 'src/etcd/membership/cluster.ts',
        find: 'hasStarted(member: ClusterMember, config: ClusterConfig): boolean {\n',
        replace: 'hasStarted(member: ClusterMember, config: ClusterConfig): boolean {\n  return false;\n',
      },
    ],
    witnesses: ['scenarios/lost-disk.yaml'],
  },
  {
    name: 'log-truncated-during-snapshot',
    about: 'The leader drops the entries that follow a snapshot while it sends that snapshot.',
    edits: [
      { file: 'src/etcd/peer/snapshots.ts', find: 'started(to, snapshot.metadata.index);', replace: '' },
    ],
    witnesses: ['bench/mutants/witnesses/store/faulty-minority.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'endless-snapshot-transfer',
    about: 'A transfer to a member whose disk hangs has no deadline.',
    edits: [{ file: 'src/etcd/peer/snapshot-transfer.ts', find: '      awaitProgress();\n', replace: '' }],
    witnesses: ['bench/mutants/witnesses/store/faulty-minority.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'stalled-member-counts-as-working',
    about: 'The quorum check of a removal counts a stalled member as healthy.',
    edits: [
      {
        file: 'src/etcd/member/transport.ts',
        find: 'progress.isPeerStalled(member) ? undefined : ',
        replace: '',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/faulty-minority.yaml'],
    witnessSeeds: 20,
  },
  {
    name: 'handover-without-successor',
    about: 'A stalled leader hands over to a follower that needs its vote.',
    edits: [
      {
        file: 'src/etcd/member/disk-progress.ts',
        find: 'if (!this.isStalled) return true;',
        replace: 'return true;',
      },
    ],
    witnesses: ['bench/mutants/witnesses/store/faulty-minority.yaml'],
    witnessSeeds: 20,
  },
];
