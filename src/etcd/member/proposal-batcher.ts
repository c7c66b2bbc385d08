import { defineLimit } from '../../base/limits.ts';
import type { Clock, Timer } from '../../platform/clock.ts';

/** Up to this many pending proposals, each goes to Raft at once, which gives the lowest latency. */
const unbatchedMax = defineLimit('etcd.unbatched-proposals', 16, [1, 4]);
/** The longest wait for a batch to grow, so that slow disks and links still have several batches in flight. */
const holdMillis = 10;
/** The longest wait for a steady stream of proposals to fill a batch. */
const gatherMillis = 4;
/** After such a wait has gained nothing, there is none for this long, so that it costs under 2% of the time. */
const gatherPauseMillis = 250;

interface Hold {
  readonly startMillis: number;
  /** The planned duration, which can only become shorter. */
  millis: number;
  timer: Timer | undefined;
  count: number;
  /** The time from the start until the latest proposal arrived. */
  grownMillis: number;
}

/**
 * Decides when a busy member passes its proposals to Raft. A round of replication costs every member several
 * system calls and an fsync, however few entries it has. A batch therefore waits until it is as large as all
 * that are in flight together, and then for the other requests of that iteration of the event loop.
 *
 * A small batch also waits `gatherMillis` for more proposals. That would only slow down clients that each await
 * their response, so it is repeated only while proposals still arrive late in the wait.
 */
export class ProposalBatcher {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  #hold: Hold | undefined;
  #isDue = false;
  /** Whether the last wait for more proposals paid off. */
  #isSteady = false;
  #gatherFromMillis = 0;

  /** `onDue` is called when a hold ends, and must call `decide` again. */
  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Returns how to propose the waiting proposals. Those in flight were accepted, but are not yet applied. */
  decide(waitingCount: number, inFlightCount: number): 'singly' | 'together' | 'later' {
    if (this.#isDue) return 'together';
    if (this.#hold === undefined && !this.#isSteady && waitingCount + inFlightCount <= unbatchedMax.value)
      return 'singly';
    const nowMillis = this.#clock.monotonicMillis();
    this.#hold ??= { startMillis: nowMillis, millis: Infinity, timer: undefined, count: 0, grownMillis: 0 };
    const hold = this.#hold;
    const heldMillis = nowMillis - hold.startMillis;
    if (waitingCount > hold.count) hold.grownMillis = heldMillis;
    hold.count = waitingCount;
    const gathers = waitingCount < 2 * unbatchedMax.value && nowMillis >= this.#gatherFromMillis;
    const millis = waitingCount < inFlightCount ? holdMillis : gathers ? gatherMillis : 0;
    if (millis < hold.millis) {
      hold.millis = millis;
      hold.timer?.cancel();
      hold.timer = this.#clock.setTimer(Math.max(0, Math.round(millis - heldMillis)), () =>
        this.#release(hold),
      );
    }
    return 'later';
  }

  /** A batch that Raft drops here starts no new hold, because a member without a leader would then spin. */
  #release({ millis, count, grownMillis }: Hold): void {
    if (millis > 0) {
      const paidOff = 2 * count > unbatchedMax.value && 2 * grownMillis >= gatherMillis;
      // One gap in a steady stream does not start a pause.
      if (!paidOff && !this.#isSteady)
        this.#gatherFromMillis = this.#clock.monotonicMillis() + gatherPauseMillis;
      this.#isSteady = paidOff && millis === gatherMillis;
    }
    this.#hold = undefined;
    this.#isDue = true;
    this.#onDue();
    this.#isDue = false;
  }
}
