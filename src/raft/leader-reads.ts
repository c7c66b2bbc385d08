import type { ProgressTracker } from './progress-tracker.ts';
import type { RaftState } from './raft-state.ts';
import { ReadOnly, readsPendingMax } from './read-only.ts';
import type { Index, MemberId } from './types.ts';

/**
 * Serves ReadIndex requests on the leader (thesis §6.4), both local ones and those forwarded by followers.
 */
export class LeaderReads {
  readonly #state: RaftState;
  readonly #tracker: ProgressTracker;
  readonly #readOnly = new ReadOnly();
  /** Reads that arrived before the leader's first commit in its term (§6.4, step 1). */
  #postponed: { readonly context: string; readonly from: MemberId }[] = [];

  constructor(state: RaftState, tracker: ProgressTracker) {
    this.#state = state;
    this.#tracker = tracker;
  }

  add(context: string, from: MemberId): 'accepted' | 'dropped' {
    if (this.#postponed.length + this.#readOnly.pending >= readsPendingMax.value) return 'dropped';
    const { log, term, config } = this.#state;
    if (!log.matches(log.committed, term)) {
      // The commit index may still lag behind what a previous leader acknowledged.
      this.#postponed.push({ context, from });
      return 'accepted';
    }
    if (config.readOnly === 'lease-based') this.#respond(context, from, log.committed);
    else this.#readOnly.add(context, from, log.committed);
    return 'accepted';
  }

  /** Releases the postponed reads. Called once the leader has committed an entry in its own term. */
  releasePostponed(): void {
    if (this.#postponed.length === 0) return;
    const reads = this.#postponed;
    this.#postponed = [];
    for (const { context, from } of reads) this.add(context, from);
  }

  /** Whether no round is in progress. */
  get idle(): boolean {
    return this.#readOnly.idle;
  }

  /** The context to attach to heartbeats. */
  get context(): string {
    return this.#readOnly.context;
  }

  /** Starts a round if a read is waiting for one. If it returns true, the caller must send heartbeats. */
  beginRound(): boolean {
    if (!this.#readOnly.beginRound()) return false;
    // A sole voter confirms the round itself, because no response will ever arrive.
    this.confirm();
    return true;
  }

  /** Starts a round with the next heartbeats, even if no read is waiting. Returns the round's number. */
  forceRound(): number {
    this.#readOnly.forceRound();
    this.confirm();
    return this.#readOnly.round;
  }

  isConfirmed(round: number): boolean {
    return round <= this.#readOnly.confirmed;
  }

  /** Responds to the reads that a quorum has confirmed. */
  confirm(): void {
    if (this.idle) return;
    const confirmed = Math.min(this.#tracker.majorityReadRound(), this.#readOnly.round);
    for (const { context, from, index } of this.#readOnly.confirm(confirmed)) {
      this.#respond(context, from, index);
    }
  }

  #respond(context: string, to: MemberId, index: Index): void {
    const { id: from, term, outbox } = this.#state;
    if (to === from) outbox.addReadState({ context, index });
    else this.#state.send({ type: 'MsgReadIndexResp', from, to, term, context, index });
  }
}
