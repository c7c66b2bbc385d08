import type { Mutant } from '../mutant.ts';

const witnesses = (name: string): readonly string[] => [`bench/mutants/witnesses/history/${name}.yaml`];

/** Bugs in the creation of a cluster, and in the steps that replace one. */
export const oneHistoryMutants: readonly Mutant[] = [
  {
    name: 'empty-majority-creates-cluster',
    about: 'Members without data create a cluster as soon as they are a majority.',
    upstream: 'etcd-io/etcd#12227',
    edits: [
      {
        file: 'src/etcd/membership/lost-data.ts',
        find: '    if (this.#awaited(listing.members).length > 0) return false;\n',
        replace: '',
      },
    ],
    witnesses: witnesses('majority-wiped'),
  },
  {
    name: 'histories-not-compared',
    about: 'A member accepts entries from a cluster that was created again with the same flags.',
    edits: [
      {
        file: 'src/etcd/peer/peers.ts',
        find: '    ...(history !== undefined && { history }),\n',
        replace: '',
      },
    ],
    witnesses: witnesses('created-again'),
  },
  {
    name: 'snapshots-not-compared',
    about: 'Members that were restored from different snapshots form one cluster.',
    edits: [
      {
        file: 'src/etcd/membership/lost-data.ts',
        find: 'else if (hasOtherOrigin(response.origin))',
        replace: 'else if (false)',
      },
    ],
    witnesses: witnesses('two-snapshots'),
  },
  {
    name: 'successors-not-compared',
    about: 'A successor stops only the cluster that it has replaced, and not another successor of that.',
    edits: [
      {
        file: 'src/etcd/membership/succession.ts',
        find: '  return advantage < 0;\n',
        replace: '  return false;\n',
      },
    ],
    witnesses: witnesses('restore-on-all'),
  },
  {
    name: 'successor-probes-once',
    about: 'A successor looks for other successors only when it starts, so two survive a partition.',
    edits: [{ file: 'src/etcd/member/succession-watch.ts', find: '    void this.#repeat();\n', replace: '' }],
    witnesses: witnesses('forced-in-partition'),
  },
  {
    name: 'force-replays-log',
    about:
      '--force-new-cluster edits only the backend, so a membership change in the log takes effect afterwards.',
    edits: [
      {
        file: 'src/etcd/member/force-new-cluster.ts',
        find: 'const entries = log.entries(applied.index + 1);',
        replace: 'const entries = [];',
      },
    ],
    witnesses: witnesses('forced-with-learner'),
  },
  {
    name: 'stopped-server-counts-as-lost',
    about: 'A recovery discards the writes of a stopped server without the flag that says so.',
    edits: [
      {
        file: 'src/cluster/guard/replacement-risk.ts',
        find: "probe.state === 'stopped');",
        replace: 'false);',
      },
    ],
    witnesses: witnesses('recovery-beside-stopped'),
  },
];
