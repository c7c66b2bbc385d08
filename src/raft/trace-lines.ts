import type { Message, MsgApp, MsgVote } from './messages.ts';
import { noMember } from './types.ts';
import type { ConfChangeV2, ConfState, HardState, Index, MemberId, Role } from './types.ts';

/**
 * Formats trace lines for etcd-raft's TLA+ trace validation (tla/Traceetcdraft.tla). Each event is one JSON
 * object, and all members write to one file in causal order. Some events are translated to the
 * specification's model:
 * - A pre-candidate is reported as a follower, because the specification has no pre-votes.
 * - A candidate's own vote and a leader's own ack are messages to itself.
 * - The bootstrap entry has term 1, whereas our bootstrap snapshot has term 0.
 * - An append's commit index is capped at its last entry, as the receiver would cap it anyway.
 *
 * Pre-votes, reads and transfers are not modelled and produce no line. Validation stops at these other
 * unmodelled cases:
 * - a joint configuration, two changes applied from one Ready, or a member added twice;
 * - a term or commit index learned from an untraced message or from a vote request or rejection;
 * - a candidate that is ignored under CheckQuorum;
 * - a sole voter, which becomes leader before its first Ready;
 * - the response to a snapshot, or a snapshot that replaces committed entries;
 * - a heartbeat's commit index when nothing is committed yet.
 */
export interface TraceState {
  readonly id: MemberId;
  readonly role: Role;
  readonly hardState: HardState;
  readonly lastIndex: Index;
  readonly confState: ConfState;
}

export type TracedEvent =
  | { readonly name: 'InitState' | 'BecomeCandidate' | 'BecomeFollower' | 'BecomeLeader' }
  | { readonly name: 'Commit' | 'Replicate' | 'Ready' }
  | { readonly name: 'ChangeConf'; readonly change: ConfChangeV2 }
  | { readonly name: 'ApplyConfChange'; readonly confState: ConfState }
  | {
      readonly name: 'send';
      readonly message: Message;
      /** The progress of a MsgApp's recipient. */
      readonly progress?: { readonly match: Index; readonly next: Index } | undefined;
    }
  | { readonly name: 'receive'; readonly message: Message };

const roleNames = {
  follower: 'StateFollower',
  'pre-candidate': 'StateFollower',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
} as const satisfies Record<Role, string>;

const actions = { 'add-voter': 'AddNewServer', 'add-learner': 'AddLearner', remove: 'RemoveServer' } as const;

/** The specification models heartbeats and snapshots as appends. */
const messageNames: { readonly [type in Message['type']]?: string } = {
  MsgApp: 'AppendEntriesRequest',
  MsgHeartbeat: 'AppendEntriesRequest',
  MsgSnap: 'AppendEntriesRequest',
  MsgAppResp: 'AppendEntriesResponse',
  MsgHeartbeatResp: 'AppendEntriesResponse',
  MsgVote: 'RequestVoteRequest',
  MsgVoteResp: 'RequestVoteResponse',
};

/**
 * Returns the line for an event, without a newline, or undefined if the specification does not model the
 * event.
 */
export function traceLine(state: TraceState, event: TracedEvent): string | undefined {
  const { id, role, hardState, lastIndex, confState } = state;
  const common = {
    nid: id,
    state: { term: hardState.term, vote: hardState.vote, commit: hardState.commit },
    role: roleNames[role],
    log: lastIndex,
    conf: [confState.voters, confState.votersOutgoing ?? []],
  };
  switch (event.name) {
    case 'send':
    case 'receive': {
      const name = messageNames[event.message.type];
      if (name === undefined) return undefined;
      const msg = traceMessage(event.message);
      if (event.name === 'receive') return line({ name: `Receive${name}`, ...common, msg });
      const { progress } = event;
      const prop = progress === undefined ? undefined : { match: progress.match, next: progress.next };
      return line({ name: `Send${name}`, ...common, msg, prop });
    }
    case 'ChangeConf': {
      const changes = event.change.changes.map(({ type, member }) => ({
        nid: member,
        action: actions[type],
      }));
      // An empty change leaves a joint configuration, which is not modelled.
      if (changes.length === 0) return undefined;
      return line({ name: event.name, ...common, prop: { cc: { changes } } });
    }
    case 'ApplyConfChange':
      return line({ name: event.name, ...common, prop: { cc: { newconf: event.confState.voters } } });
    default:
      return line({ name: event.name, ...common });
  }
}

function line(event: object): string {
  return JSON.stringify({ tag: 'trace', event });
}

function traceMessage(message: Message): object {
  const msg = {
    type: message.type,
    term: message.term,
    from: message.from,
    to: message.to,
    entries: 0,
    logTerm: 0,
    index: 0,
    commit: 0,
    vote: noMember,
    reject: false,
    rejectHint: 0,
  };
  switch (message.type) {
    case 'MsgApp': {
      const { index, entries } = message;
      const commit = Math.min(message.commit, index + entries.length);
      return { ...msg, index, logTerm: termOf(message), commit, entries: entries.length };
    }
    case 'MsgAppResp': {
      const { index, logTerm, rejectHint } = message;
      // Index 0 is our response to a stale leader, which the specification models as a rejection.
      const reject = message.reject || index === 0;
      return { ...msg, index, logTerm, reject, rejectHint };
    }
    case 'MsgHeartbeat':
      return { ...msg, commit: message.commit };
    case 'MsgSnap':
      return { ...msg, entries: message.snapshot.metadata.index };
    case 'MsgVote':
      return { ...msg, index: message.index, logTerm: termOf(message) };
    case 'MsgVoteResp':
      return { ...msg, reject: message.reject };
    default:
      return msg;
  }
}

/** Returns the specification's term for the entry that a message refers to. */
function termOf({ index, logTerm }: MsgApp | MsgVote): number {
  return index > 0 ? Math.max(1, logTerm) : 0;
}
