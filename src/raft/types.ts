import { assert } from '../base/assert.ts';
import type { Brand } from '../base/brand.ts';

/** A Raft term. Term 0 precedes the first election. */
export type Term = Brand<number, 'Term'>;
/** A position in the log. Index 0 precedes the first entry. */
export type Index = Brand<number, 'Index'>;
/**
 * The id of a Raft participant: 64 bits as lower-case hex without leading zeros. `noMember` stands for no
 * member.
 */
export type MemberId = Brand<string, 'MemberId'>;

export function term(value: number): Term {
  assert(Number.isSafeInteger(value) && value >= 0, () => `invalid term: ${value}`);
  return value as Term;
}

export function index(value: number): Index {
  assert(Number.isSafeInteger(value) && value >= 0, () => `invalid index: ${value}`);
  return value as Index;
}

export const noMember = '0' as MemberId;

export function memberId(value: string): MemberId {
  assert(/^[1-9a-f][0-9a-f]{0,15}$/.test(value), () => `invalid member id: ${value}`);
  return value as MemberId;
}

/** Compares member ids numerically. */
export function compareMembers(a: MemberId, b: MemberId): number {
  return a.length - b.length || (a < b ? -1 : a > b ? 1 : 0);
}

/** A log entry. `data` is opaque to Raft. */
export interface Entry {
  readonly index: Index;
  readonly term: Term;
  readonly type: 'normal' | 'conf-change';
  readonly data: Uint8Array;
}

/** The state that must be durable before any message that depends on it is sent (Raft figure 2). */
export interface HardState {
  readonly term: Term;
  /** The candidate that this member voted for in `term`, or noMember. */
  readonly vote: MemberId;
  readonly commit: Index;
  /**
   * Set by a driver whose disk has lost the end of the log: the last entry that the log had. Raft reads it at startup,
   * and never writes it. The driver must retain it until the durable log has reached it (R9 in raw-node.ts).
   */
  readonly lost?: LogPosition;
}

/** Identifies an entry, and so the log that ends with it. */
export interface LogPosition {
  readonly index: Index;
  readonly term: Term;
}

/** Reports whether a log that ends at `a` is less up-to-date than one that ends at `b` (§5.4.1). */
export function isBehind(a: LogPosition, b: LogPosition): boolean {
  return a.term < b.term || (a.term === b.term && a.index < b.index);
}

/**
 * The cluster configuration at a point in the log. In a joint configuration (Raft §6), `votersOutgoing` holds
 * the old voters, and a decision needs a majority of both sets. The optional fields are omitted when empty or
 * false.
 */
export interface ConfState {
  readonly voters: readonly MemberId[];
  readonly learners: readonly MemberId[];
  readonly votersOutgoing?: readonly MemberId[];
  /**
   * Outgoing voters that become learners when the joint configuration is left. A member is never both a voter
   * and a learner.
   */
  readonly learnersNext?: readonly MemberId[];
  /** Whether the leader automatically leaves the joint configuration once it is applied. */
  readonly autoLeave?: boolean;
}

export interface SnapshotMetadata {
  readonly index: Index;
  readonly term: Term;
  readonly confState: ConfState;
}

/** The state machine up to and including `metadata.index`. `data` is opaque to Raft. */
export interface Snapshot {
  readonly metadata: SnapshotMetadata;
  readonly data: Uint8Array;
}

export interface ConfChangeStep {
  readonly type: 'add-voter' | 'add-learner' | 'remove';
  readonly member: MemberId;
}

/** A single-member configuration change (thesis §4.1). */
export interface ConfChange extends ConfChangeStep {
  /** Application data that is passed back when the change is applied. Opaque to Raft. */
  readonly context?: Uint8Array;
}

/**
 * A configuration change with any number of steps (Raft §6). The transitions are:
 * - `auto`: uses a joint configuration only for more than one step, and leaves it automatically. With no
 *   steps, it leaves the current joint configuration.
 * - `joint-implicit`: uses a joint configuration and leaves it automatically.
 * - `joint-explicit`: uses a joint configuration until the application proposes a change with no steps.
 */
export interface ConfChangeV2 {
  readonly transition: 'auto' | 'joint-implicit' | 'joint-explicit';
  readonly changes: readonly ConfChangeStep[];
  readonly context?: Uint8Array;
}

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';
