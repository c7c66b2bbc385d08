import type { Entry, HardState, Index, MemberId, Snapshot, Term } from './types.ts';

/**
 * The messages that members exchange, under etcd's names. etcd's local messages (MsgHup, MsgBeat,
 * MsgCheckQuorum, …) are method calls here.
 *
 * `term` is the sender's term, with two exceptions. MsgPreVote carries the term that the sender would
 * campaign in. Forwarded MsgProp and MsgReadIndex messages carry 0, because they do not belong to a term.
 */
export type Message =
  | MsgProp
  | MsgApp
  | MsgAppResp
  | MsgVote
  | MsgVoteResp
  | MsgPreVote
  | MsgPreVoteResp
  | MsgSnap
  | MsgHeartbeat
  | MsgHeartbeatResp
  | MsgReadIndex
  | MsgReadIndexResp
  | MsgTransferLeader
  | MsgTimeoutNow;

interface Envelope {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly term: Term;
}

/** Proposals that a follower forwards to the leader. */
export interface MsgProp extends Envelope {
  readonly type: 'MsgProp';
  readonly entries: readonly Pick<Entry, 'type' | 'data'>[];
}

/** AppendEntries (Raft §5.3). `index` and `logTerm` identify the entry immediately before `entries`. */
export interface MsgApp extends Envelope {
  readonly type: 'MsgApp';
  readonly index: Index;
  readonly logTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: Index;
}

/**
 * The response to MsgApp. On success, `index` is the last index known to match. On rejection, `index` is the
 * rejected index, and `rejectHint` and `logTerm` identify where the follower's log may still match (§5.3).
 */
export interface MsgAppResp extends Envelope {
  readonly type: 'MsgAppResp';
  readonly index: Index;
  readonly reject: boolean;
  readonly rejectHint: Index;
  readonly logTerm: Term;
}

/**
 * `index` and `logTerm` identify the candidate's last entry. `commit` and `commitTerm` identify its last
 * committed entry, so that the receiver can learn of a conf change whose leader is gone. Release 0.7.0 neither
 * sends nor reads these two.
 */
interface VoteRequest extends Envelope {
  readonly index: Index;
  readonly logTerm: Term;
  readonly commit?: Index;
  readonly commitTerm?: Term;
}

/** RequestVote (§5.2). */
export interface MsgVote extends VoteRequest {
  readonly type: 'MsgVote';
  /**
   * Whether the campaign is a leadership transfer, to which leader stickiness does not apply (thesis §3.10).
   */
  readonly transfer: boolean;
}

/**
 * The response to MsgVote. `commit` and `commitTerm` identify the voter's last committed entry. A candidate
 * that has this entry commits it, and so can learn of a conf change whose leader is gone.
 */
export interface MsgVoteResp extends Envelope {
  readonly type: 'MsgVoteResp';
  readonly reject: boolean;
  readonly commit: Index;
  readonly commitTerm: Term;
}

/** Checks whether a vote would be granted, without increasing any member's term (thesis §9.6). */
export interface MsgPreVote extends VoteRequest {
  readonly type: 'MsgPreVote';
}

export interface MsgPreVoteResp extends Envelope {
  readonly type: 'MsgPreVoteResp';
  readonly reject: boolean;
  readonly commit: Index;
  readonly commitTerm: Term;
}

/** InstallSnapshot (§7). The snapshot is sent in one piece. */
export interface MsgSnap extends Envelope {
  readonly type: 'MsgSnap';
  readonly snapshot: Snapshot;
}

/** A heartbeat. `context` identifies the read round that the response confirms (thesis §6.4), or is empty. */
export interface MsgHeartbeat extends Envelope {
  readonly type: 'MsgHeartbeat';
  readonly commit: Index;
  readonly context: string;
}

export interface MsgHeartbeatResp extends Envelope {
  readonly type: 'MsgHeartbeatResp';
  readonly context: string;
}

export interface MsgReadIndex extends Envelope {
  readonly type: 'MsgReadIndex';
  readonly context: string;
}

export interface MsgReadIndexResp extends Envelope {
  readonly type: 'MsgReadIndexResp';
  readonly context: string;
  readonly index: Index;
}

/** Requests that the leader transfer leadership to `transferee`. */
export interface MsgTransferLeader extends Envelope {
  readonly type: 'MsgTransferLeader';
  readonly transferee: MemberId;
}

export interface MsgTimeoutNow extends Envelope {
  readonly type: 'MsgTimeoutNow';
}

/**
 * A request to the append thread, used with `asyncStorageWrites`. The thread processes requests in order. It
 * persists `snapshot`, `entries` and `hardState` in one write (with fsync if `mustSync`), makes them visible
 * in Storage, and installs the snapshot in the state machine. Only then does it deliver `responses`: local
 * ones through `step`, and the others over the network.
 */
export interface MsgStorageAppend {
  readonly type: 'MsgStorageAppend';
  readonly to: 'append';
  readonly from: MemberId;
  readonly term: Term;
  readonly entries: readonly Entry[];
  readonly hardState?: HardState;
  readonly snapshot?: Snapshot;
  readonly mustSync: boolean;
  readonly responses: readonly (Message | MsgStorageAppendResp)[];
}

/**
 * Reports that all earlier appends are durable. `index` and `logTerm` identify the last log entry when the
 * append was issued, and are 0 if the whole log was already stable. `term` is the member's term at that time.
 * A response from an earlier term proves nothing about the current entries, which may have been replaced
 * twice (A, B, A) with B still to be written.
 */
export interface MsgStorageAppendResp {
  readonly type: 'MsgStorageAppendResp';
  readonly from: 'append';
  readonly to: MemberId;
  readonly term: Term;
  readonly index: Index;
  readonly logTerm: Term;
  readonly snapshot?: Snapshot;
}

/**
 * A request to the apply thread, which processes requests in order. `entries` are committed and locally
 * durable.
 */
export interface MsgStorageApply {
  readonly type: 'MsgStorageApply';
  readonly to: 'apply';
  readonly from: MemberId;
  readonly entries: readonly Entry[];
  readonly responses: readonly MsgStorageApplyResp[];
}

export interface MsgStorageApplyResp {
  readonly type: 'MsgStorageApplyResp';
  readonly from: 'apply';
  readonly to: MemberId;
  readonly entries: readonly Entry[];
}

/** A response from this member's append or apply thread. */
export type LocalResponse = MsgStorageAppendResp | MsgStorageApplyResp;
