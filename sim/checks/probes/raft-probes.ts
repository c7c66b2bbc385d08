import type { MemberId } from '../../../src/raft/types.ts';
import { MemberLogs } from '../checkers/member-log.ts';
import type { Probe } from './probe.ts';

const snapshotOverConflict: Probe = {
  name: 'snapshot-over-conflicting-suffix',
  about: 'a snapshot replaced a log whose last entry was never committed',
  factTypes: [...MemberLogs.factTypes, 'entry-applied'],
  begin: () => {
    const logs = new MemberLogs();
    const committedTerms: number[] = [];
    return (observation) => {
      if (observation.type === 'entry-applied')
        committedTerms[observation.entry.index] = observation.entry.term;
      const replaced = observation.type === 'snapshot-saved' ? logs.of(observation.member) : undefined;
      logs.observe(observation);
      return (
        replaced !== undefined &&
        replaced.lastIndex > 1 &&
        committedTerms[replaced.lastIndex] !== replaced.lastTerm
      );
    };
  },
};

const laterTermOverwritten: Probe = {
  name: 'later-term-overwritten',
  about: 'an entry of an earlier term replaced one of a later term, as in figure 8 of the Raft paper',
  factTypes: MemberLogs.factTypes,
  begin: () => {
    const logs = new MemberLogs();
    return (observation) => {
      const first = observation.type === 'entries-saved' ? observation.entries[0] : undefined;
      const before =
        first !== undefined && 'member' in observation ? logs.of(observation.member).at(first.index) : 0;
      logs.observe(observation);
      return first !== undefined && typeof before === 'number' && before > first.term;
    };
  },
};

const earlierTermAppended: Probe = {
  name: 'earlier-term-replicated-alone',
  about: 'a leader sent uncommitted entries of earlier terms without an entry of its own',
  factTypes: ['message-sent'],
  begin: () => (observation) => {
    if (observation.type !== 'message-sent' || observation.message.type !== 'MsgApp') return false;
    const { entries, term, commit } = observation.message;
    const last = entries.at(-1);
    return last !== undefined && last.term < term && last.index > commit;
  },
};

const leaderTransferred: Probe = {
  name: 'leader-transferred',
  about: 'a member started an election because the leader transferred leadership to it',
  factTypes: ['message-sent'],
  begin: () => (observation) =>
    observation.type === 'message-sent' &&
    observation.message.type === 'MsgVote' &&
    observation.message.transfer,
};

const restartedAfterVote: Probe = {
  name: 'restarted-after-vote',
  about: 'a member restarted with a vote in a term of which it had no entry',
  factTypes: ['log-opened'],
  begin: () => (observation) => {
    if (observation.type !== 'log-opened' || !observation.hardState?.vote) return false;
    return observation.hardState.term > (observation.entries.at(-1) ?? observation.snapshot).term;
  },
};

const deposedLeaderActive: Probe = {
  name: 'deposed-leader-active',
  about: 'a leader sent heartbeats, which confirm reads, after a later leader had committed entries',
  factTypes: ['entry-applied', 'message-sent'],
  begin: () => {
    let committedTerm = 0;
    return (observation) => {
      if (observation.type === 'entry-applied')
        committedTerm = Math.max(committedTerm, observation.entry.term);
      if (observation.type !== 'message-sent' || observation.message.type !== 'MsgHeartbeat') return false;
      return observation.message.term < committedTerm && observation.message.context !== '';
    };
  },
};

const concurrentChanges: Probe = {
  name: 'concurrent-membership-changes',
  about: 'a membership change was forwarded to a leader whose previous change was not applied',
  factTypes: ['entry-applied', 'message-sent'],
  begin: () => {
    const pending = new Set<MemberId>();
    return (observation) => {
      if (observation.type === 'entry-applied' && observation.entry.type === 'conf-change')
        pending.delete(observation.member);
      if (observation.type !== 'message-sent') return false;
      const { message } = observation;
      if (message.type !== 'MsgProp' || message.entries[0]?.type !== 'conf-change') return false;
      if (pending.has(message.to)) return true;
      pending.add(message.to);
      return false;
    };
  },
};

const changeAcrossTerms: Probe = {
  name: 'membership-change-across-terms',
  about: 'a membership change was first applied after a later leader had been elected',
  factTypes: ['entry-applied', 'role-changed'],
  begin: () => {
    let leaderTerm = 0;
    let applied = 0;
    return (observation) => {
      if (observation.type === 'role-changed' && observation.role === 'leader') leaderTerm = observation.term;
      if (observation.type !== 'entry-applied' || observation.entry.index <= applied) return false;
      applied = observation.entry.index;
      return observation.entry.type === 'conf-change' && observation.entry.term < leaderTerm;
    };
  },
};

/** Rare states of Raft, in which its subtler rules matter. */
export const raftProbes: readonly Probe[] = [
  earlierTermAppended,
  leaderTransferred,
  restartedAfterVote,
  deposedLeaderActive,
  concurrentChanges,
];

/** States that only a few seeds in a hundred reach, or fewer. They steer a sweep, but it need not reach them. */
export const rarestRaftProbes: readonly Probe[] = [
  snapshotOverConflict,
  laterTermOverwritten,
  changeAcrossTerms,
];
