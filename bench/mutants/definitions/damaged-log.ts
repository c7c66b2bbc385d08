import type { Mutant } from '../mutant.ts';

const besideLaggingMember = 'bench/mutants/witnesses/store/damaged-log-election.yaml';
const besideLeader = 'bench/mutants/witnesses/store/damaged-log.yaml';

/** Bugs in recognizing and repairing damage to the end of the log. */
export const damagedLogMutants: readonly Mutant[] = [
  {
    name: 'damage-treated-as-torn',
    about: 'A damaged last frame of the log is truncated like a torn write.',
    edits: [
      {
        file: 'src/wal/stored-log.ts',
        find: 'return end === offset ? undefined : { path, offset, records, segment: number, end, isRecorded };',
        replace: 'return undefined;',
      },
    ],
    witnesses: [besideLeader],
  },
  {
    name: 'repairing-member-votes',
    about: 'A member that has lost entries votes by what is left of its log.',
    edits: [
      {
        file: 'src/raft/election.ts',
        find: ' && !state.mayLackLostEntries({ index, term: logTerm })',
        replace: '',
      },
    ],
    witnesses: [besideLaggingMember],
    witnessSeeds: 20,
  },
  {
    name: 'repairing-member-campaigns',
    about: 'A member that has lost entries campaigns before a leader has repaired its log.',
    edits: [
      { file: 'src/raft/election.ts', find: ' && !state.mayLackLostEntries({ index, term })', replace: '' },
    ],
    witnesses: [besideLaggingMember],
    witnessSeeds: 20,
  },
  {
    name: 'repairing-member-counted',
    about: 'A member that has lost entries stays in its term, whose leader still counts them as replicated.',
    edits: [
      {
        file: 'src/etcd/storage/log-damage.ts',
        find: 'hasForgotten ? { term: (term + 1) as Term, vote: noMember } : { term, vote }',
        replace: '{ term, vote }',
      },
    ],
    witnesses: [besideLeader],
  },
  {
    name: 'repair-forgotten-at-restart',
    about: 'A member that restarts during a repair finds an intact log, and forgets that it lacks entries.',
    edits: [
      {
        file: 'src/etcd/storage/log-damage.ts',
        find: "const isDiscarded = policy === 'discard' ||",
        replace: "const isDiscarded = damage === undefined || policy === 'discard' ||",
      },
    ],
    witnesses: [besideLaggingMember],
    witnessSeeds: 20,
  },
];
