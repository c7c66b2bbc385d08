/**
 * Decides how many applied entries a truncation of the log keeps. A member that receives a snapshot needs all
 * entries after it, or it would need one snapshot after another for as long as writes continue.
 *
 * Invariants:
 * - Entries are kept for a member from the start of its transfer until the usual length of the log covers it.
 * - They are released if its transfer fails, if it stops advancing, or if they exceed `recoveryBytesMaxOf`.
 */

import type { MemberId } from '../../raft/types.ts';
import type { MemberContext } from './context.ts';
import type { LocalState } from './local-state.ts';
import { logBytesMaxOf, recoveryBytesMaxOf } from './options.ts';
import type { RaftDriver } from './raft-driver.ts';

/** A member acknowledges nothing while it loads a snapshot, which takes up to a minute for the largest store. */
const loadMillisMax = 120_000;
/** After that, even a slow disk or link delivers an acknowledgement in this time. */
const idleMillisMax = 10_000;
/** The memory of an entry apart from its data. It dominates for small values. */
const entryOverheadBytes = 200;

export class LogRetention {
  readonly #context: MemberContext;
  readonly #state: LocalState;
  readonly #raft: RaftDriver;
  /** The index of each snapshot that is being sent. The transfer has its own deadline. */
  readonly #sending = new Map<MemberId, number>();
  /** The members that have received a snapshot, with the last index that they have and when they reached it. */
  readonly #catchingUp = new Map<MemberId, { readonly index: number; readonly atMillis: number }>();

  constructor(context: MemberContext, state: LocalState, raft: RaftDriver) {
    this.#context = context;
    this.#state = state;
    this.#raft = raft;
  }

  transferStarted(member: MemberId, index: number): void {
    this.#sending.set(member, index);
  }

  transferEnded(member: MemberId, isReceived: boolean): void {
    const index = this.#sending.get(member);
    this.#sending.delete(member);
    if (isReceived && index !== undefined)
      this.#catchingUp.set(member, { index, atMillis: this.#context.platform.clock.monotonicMillis() });
  }

  /** Returns the number of entries to keep up to and including the applied index `last`. */
  entriesKept(last: number): number {
    const { options } = this.#context;
    const { log, confState } = this.#state;
    let kept = log.countFitting(last, options.catchUpEntries, logBytesMaxOf(options, confState));
    this.#updateCatchingUp(last - kept);
    const indexes = [...this.#sending.values(), ...[...this.#catchingUp.values()].map(({ index }) => index)];
    for (const index of indexes) {
      const needed = last - index;
      const bytesMax = recoveryBytesMaxOf(options) - needed * entryOverheadBytes;
      // A part of the entries would be of no use.
      const isComplete = index >= log.storage.firstIndex() - 1;
      if (needed > kept && isComplete && log.countFitting(last, needed, bytesMax) === needed) kept = needed;
    }
    return kept;
  }

  #updateCatchingUp(coveredIndex: number): void {
    if (this.#catchingUp.size === 0) return;
    const nowMillis = this.#context.platform.clock.monotonicMillis();
    const { progress } = this.#raft.node.status();
    for (const [member, { index, atMillis }] of this.#catchingUp) {
      const match = progress.find(({ id }) => id === member)?.match;
      if (match === undefined || (match >= coveredIndex && match > index)) this.#catchingUp.delete(member);
      else if (match > index) this.#catchingUp.set(member, { index: match, atMillis: nowMillis });
      else if (nowMillis - atMillis > (match < index ? loadMillisMax : idleMillisMax))
        this.#catchingUp.delete(member);
    }
  }
}
