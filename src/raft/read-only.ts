import { defineLimit } from '../base/limits.ts';
import type { Index, MemberId } from './types.ts';

/** Maximum number of pending reads on a leader. Further reads are dropped, and their callers retry. */
export const readsPendingMax = defineLimit('raft.pending-reads', 4096, [1, 4]);

export interface PendingRead {
  readonly context: string;
  readonly from: MemberId;
  /** The leader's commit index when the read arrived. The reader must have applied this index. */
  readonly index: Index;
  /** The first heartbeat round that starts after the read arrived, and can therefore confirm it. */
  readonly round: number;
}

/**
 * The queue of ReadIndex requests (thesis §6.4). A leader may serve a read once a quorum has confirmed its
 * leadership after the read arrived. Heartbeats carry a round number. One round serves all reads that wait
 * for it, and confirming a round confirms all earlier ones.
 */
export class ReadOnly {
  /** The current round, or 0 before the first. */
  #round = 0;
  #confirmed = 0;
  #reads: PendingRead[] = [];

  get round(): number {
    return this.#round;
  }

  /** Whether no round is in progress. */
  get idle(): boolean {
    return this.#round === this.#confirmed;
  }

  get confirmed(): number {
    return this.#confirmed;
  }

  get pending(): number {
    return this.#reads.length;
  }

  /** The context to attach to heartbeats: the current round if it is unconfirmed, otherwise empty. */
  get context(): string {
    return this.idle ? '' : String(this.#round);
  }

  /** Adds a read to the next round, because responses to the current round may predate the read. */
  add(context: string, from: MemberId, index: Index): void {
    this.#reads.push({ context, from, index, round: this.#round + 1 });
  }

  /** Starts the next round if a read is waiting for it. */
  beginRound(): boolean {
    const last = this.#reads.at(-1);
    if (last === undefined || last.round <= this.#round) return false;
    this.#round++;
    return true;
  }

  /** Starts the next round even if no read is waiting. */
  forceRound(): void {
    this.#round++;
  }

  /** Removes and returns the reads that `round` confirms, in order of arrival. */
  confirm(round: number): readonly PendingRead[] {
    if (round <= this.#confirmed) return [];
    this.#confirmed = round;
    let count = 0;
    while (count < this.#reads.length && this.#reads[count]!.round <= round) count++;
    return this.#reads.splice(0, count);
  }
}
