import { assert } from '../base/assert.ts';
import { none } from '../base/lists.ts';
import type { Config } from './config.ts';
import type {
  LocalResponse,
  Message,
  MsgStorageAppend,
  MsgStorageAppendResp,
  MsgStorageApply,
} from './messages.ts';
import { Raft } from './raft.ts';
import type { RaftState } from './raft-state.ts';
import type { Ready, SoftState } from './ready.ts';
import type { Status } from './status.ts';
import type {
  ConfChange,
  ConfChangeV2,
  ConfState,
  Entry,
  HardState,
  Index,
  MemberId,
  Role,
  Term,
} from './types.ts';

/** A mutable version of `T`, used while building a value. */
type Draft<T> = { -readonly [key in keyof T]: T[key] };

/**
 * RawNode is the entry point of raft/, an implementation of the Raft consensus algorithm (Ongaro and
 * Ousterhout; Ongaro's thesis) that follows etcd's design and names.
 *
 * It is a pure, synchronous state machine. It consumes messages and ticks and produces a Ready, and the
 * driver writes, sends and applies. It has no I/O, clock, randomness or promises of its own. Messages may be
 * lost, duplicated, delayed or reordered.
 *
 * For each Ready, the driver must do the following, in order:
 * 1. Persist `snapshot`, `entries` and `hardState` in one write, and make them visible in Storage.
 *    `messagesBeforeSync` may be sent in parallel.
 * 2. Send `messages`.
 * 3. Apply `snapshot`, then `committedEntries`, calling `applyConfChange` for conf-change entries. Serve each
 *    of `readStates` once its index is applied.
 * 4. Call `advance()`. Until then there is no new Ready, but `step`, `tick` and `propose` may still be
 *    called.
 *
 * With `asyncStorageWrites`, two queues perform steps 1 to 3 and respond with messages, and step 4 is omitted
 * (see `Ready`).
 *
 * Invariants:
 * - R1, election safety: there is at most one leader per term (§5.2). The term and vote are durable before
 *   they are sent.
 * - R2, log matching: logs that share an index and term share the prefix (§5.3). Only a conflict truncates
 *   the log, and never below the commit index.
 * - R3, leader completeness: a leader has all committed entries (§5.4). It commits by counting replicas only
 *   for entries of its own term.
 * - R4: only durable entries are acknowledged. Followers respond after the write, and the leader's own copy
 *   counts after `advance`.
 * - R5: applied ≤ committed ≤ lastIndex, and 0 ≤ match < next for each member. The term and commit index
 *   never decrease.
 * - R6: a leader returns a read index only after it has committed in its own term and a quorum has confirmed
 *   its leadership since the request arrived (thesis §6.4).
 * - R7: at most one conf change is pending, and none is proposed before the leader's first entry is applied
 *   (thesis §4.1).
 * - R8: values returned to the driver are never mutated.
 * - R9: a member whose disk has lost entries votes for no log that is behind the one that it had, including its
 *   own. Its driver restarts it in a new term, so that it follows no leader that still counts those entries.
 *
 * At-most-once delivery is not guaranteed. A forwarded proposal may be lost, or appended twice if the network
 * duplicates it. Proposals therefore need an id that the state machine recognizes, and each read needs a
 * unique context.
 */
export class RawNode {
  readonly #raft: Raft;
  readonly #state: RaftState;
  readonly #async: boolean;
  #outstanding: Ready | undefined;
  #softState: SoftState;
  #hardState: HardState;

  constructor(config: Config) {
    this.#hardState = config.storage.initialState().hardState;
    this.#raft = new Raft(config);
    this.#state = this.#raft.state;
    this.#async = config.asyncStorageWrites === true;
    this.#softState = { leader: this.#state.leader, role: this.#state.role };
  }

  /** Advances the logical clock. Each timeout fires at most once in a call. */
  tick(ticks = 1): void {
    this.#raft.tick(ticks);
  }

  /**
   * The ticks until the next election timeout or heartbeat, so that a driver with short ticks can skip to it. It is
   * not positive while a member whose timeout has passed may not campaign.
   */
  get ticksUntilTimeout(): number {
    return this.#raft.ticksUntilTimeout;
  }

  /** Starts an election, or a pre-vote if configured. Has no effect unless this member is a voter. */
  campaign(): void {
    this.#raft.campaign();
  }

  /**
   * Proposes that `data` be appended to the log. If it commits, which is not guaranteed, it appears in a
   * later Ready. Returns `dropped` if there is no leader, leadership is being transferred, or too much data
   * is uncommitted. The caller may retry later.
   */
  propose(data: Uint8Array): 'accepted' | 'dropped' {
    return this.#raft.propose(data);
  }

  /** Like `propose`, for a batch that is accepted or dropped as a whole. */
  proposeAll(payloads: readonly Uint8Array[]): 'accepted' | 'dropped' {
    return this.#raft.proposeAll(payloads);
  }

  /**
   * Like `propose`, but also returns `dropped` while another change is pending. The leader drops a forwarded
   * change silently.
   */
  proposeConfChange(change: ConfChange | ConfChangeV2): 'accepted' | 'dropped' {
    return this.#raft.proposeConfChange(change);
  }

  /**
   * Applies a committed conf change and returns the new configuration. The driver passes `nothing` if it
   * rejected the change.
   */
  applyConfChange(change: ConfChange | ConfChangeV2 | 'nothing'): ConfState {
    return this.#raft.applyConfChange(change);
  }

  /**
   * Processes a message from another member or a response from a local storage thread. Messages that are
   * stale, misaddressed or from a removed member have no effect.
   */
  step(message: Message | LocalResponse): void {
    this.#raft.step(message);
  }

  /**
   * Requests the index at which a linearizable read may be served. The result arrives as a ReadState. An
   * accepted request may get no result if the leader changes or a message is lost; retry it with a new
   * context.
   */
  readIndex(context: string): 'accepted' | 'dropped' {
    return this.#raft.readIndex(context);
  }

  /** Reports whether `ready` would return any work. Returns false while a Ready is outstanding. */
  hasReady(): boolean {
    if (this.#outstanding !== undefined) return false;
    this.#raft.flush();
    return (
      !this.#state.outbox.isEmpty ||
      this.#state.log.hasNextUnstable ||
      this.#raft.applying.hasNext ||
      this.#hardStateChanged() ||
      this.#softStateChanged()
    );
  }

  /** Returns the pending work. @throws AssertionError if another Ready is outstanding */
  ready(): Ready {
    assert(this.#outstanding === undefined, 'advance() must be called before the next ready()');
    this.#raft.flush();
    const { term, vote, log } = this.#state;
    const entries = log.nextUnstableEntries();
    const snapshot = log.nextUnstableSnapshot();
    log.acceptUnstable();
    const hardStateChanged = this.#hardStateChanged();
    const mustSync =
      entries.length > 0 ||
      snapshot !== undefined ||
      term !== this.#hardState.term ||
      vote !== this.#hardState.vote;
    const softStateChanged = this.#softStateChanged();
    if (hardStateChanged) this.#hardState = { term, vote, commit: log.committed };
    if (softStateChanged) this.#softState = { leader: this.#state.leader, role: this.#state.role };
    const committedEntries = this.#raft.applying.take();
    const output = this.#state.outbox.take();
    if (this.#state.config.traceSpec !== undefined) this.#state.spec({ name: 'Ready' });
    const ready: Draft<Ready> = {
      entries,
      committedEntries,
      readStates: output.readStates,
      messagesBeforeSync: output.messagesBeforeSync,
      messages: this.#async ? none : output.messages,
      mustSync,
    };
    // Assign the optional fields, because conditional spreads accounted for half the cost of a commit.
    if (softStateChanged) ready.softState = this.#softState;
    if (hardStateChanged) ready.hardState = this.#hardState;
    if (snapshot !== undefined) ready.snapshot = snapshot;
    if (!this.#async) {
      this.#outstanding = ready;
      return ready;
    }
    const append = this.#newStorageAppend(ready, output.messages);
    if (append !== undefined) ready.append = append;
    if (committedEntries.length > 0) ready.apply = this.#newStorageApply(committedEntries);
    return ready;
  }

  #newStorageAppend(
    { entries, hardState, snapshot, mustSync }: Ready,
    messages: readonly Message[],
  ): MsgStorageAppend | undefined {
    if (entries.length === 0 && hardState === undefined && snapshot === undefined && messages.length === 0) {
      return undefined;
    }
    const { id, term, durableTerm, log } = this.#state;
    let responses: MsgStorageAppend['responses'] = messages;
    if (entries.length > 0 || snapshot !== undefined || term !== durableTerm) {
      // Acknowledge all unstable entries, not only this batch, to make up for responses that a term change
      // invalidated.
      const index = log.hasUnstableEntries ? log.lastIndex : (0 as Index);
      const logTerm = log.hasUnstableEntries ? log.lastTerm : (0 as Term);
      const type = 'MsgStorageAppendResp';
      const appendResp: Draft<MsgStorageAppendResp> = { type, from: 'append', to: id, term, index, logTerm };
      if (snapshot !== undefined) appendResp.snapshot = snapshot;
      responses = messages.length === 0 ? [appendResp] : [...messages, appendResp];
    }
    const type = 'MsgStorageAppend';
    const append: Draft<MsgStorageAppend> = {
      type,
      from: id,
      to: 'append',
      term,
      entries,
      mustSync,
      responses,
    };
    if (hardState !== undefined) append.hardState = hardState;
    if (snapshot !== undefined) append.snapshot = snapshot;
    return append;
  }

  #newStorageApply(entries: readonly Entry[]): MsgStorageApply {
    const { id } = this.#state;
    const response = { type: 'MsgStorageApplyResp', from: 'apply', to: id, entries } as const;
    return { type: 'MsgStorageApply', from: id, to: 'apply', entries, responses: [response] };
  }

  /**
   * Reports that the last Ready is durable, visible in Storage and applied.
   *
   * @throws AssertionError if no Ready is outstanding
   */
  advance(): void {
    const ready = this.#outstanding;
    assert(ready !== undefined, 'advance() called without ready()');
    this.#outstanding = undefined;
    const raft = this.#raft;
    if (ready.hardState !== undefined) this.#state.durableTerm = ready.hardState.term;
    if (ready.snapshot !== undefined) raft.appliedSnapshot(ready.snapshot);
    const last = ready.entries.at(-1);
    if (last !== undefined) this.#state.log.stableTo(last.index, last.term);
    raft.appliedEntries(ready.committedEntries);
    raft.ackStable();
  }

  /** Lets this follower vote for another member immediately. Call it when the leader is known to be gone. */
  forgetLeader(): void {
    this.#raft.forgetLeader();
  }

  /**
   * Transfers leadership to a voter. The transfer is aborted if it does not finish within an election
   * timeout.
   */
  transferLeader(to: MemberId): void {
    this.#raft.transferLeader(to);
  }

  /** Reports that the last messages to a member were not delivered. */
  reportUnreachable(id: MemberId): void {
    this.#raft.reportUnreachable(id);
  }

  /**
   * Reports that a member is reachable again. A leader sends heartbeats immediately, so that the member
   * discovers it (etcd's MsgBeat).
   */
  reportReachable(): void {
    this.#raft.reportReachable();
  }

  /**
   * Reports whether a MsgSnap reached a member. Without a report, the snapshot is considered lost after ten
   * election timeouts.
   */
  reportSnapshot(id: MemberId, ok: boolean): void {
    this.#raft.reportSnapshot(id, ok);
  }

  /** The current term. Cheaper than building a `status`. */
  get term(): Term {
    return this.#state.term;
  }

  /** The index of the last log entry, durable or not. */
  get lastIndex(): Index {
    return this.#state.log.lastIndex;
  }

  get role(): Role {
    return this.#state.role;
  }

  /** The known leader of the current term, or noMember. */
  get leader(): MemberId {
    return this.#state.leader;
  }

  status(): Status {
    return this.#raft.status();
  }

  /** Checks the parts of R1–R7 that are visible to one member, in O(members) time. @throws AssertionError */
  checkInvariants(): void {
    this.#raft.checkInvariants();
    assert(this.#state.term >= this.#hardState.term, 'the term must not decrease');
    assert(this.#state.log.committed >= this.#hardState.commit, 'the commit index must not decrease');
  }

  #hardStateChanged(): boolean {
    const { term, vote, log } = this.#state;
    const { term: oldTerm, vote: oldVote, commit } = this.#hardState;
    return term !== oldTerm || vote !== oldVote || log.committed !== commit;
  }

  #softStateChanged(): boolean {
    return this.#state.leader !== this.#softState.leader || this.#state.role !== this.#softState.role;
  }
}
