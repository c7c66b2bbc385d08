import type { Clock } from '../../platform/clock.ts';

/**
 * Paces delayed work at one unit per event loop iteration. A new request then waits for one unit, and not for
 * all requests whose store calls have just completed. The number of seats bounds its queues.
 */
export class LoopPacer {
  readonly #clock: Clock;
  readonly #urgent: (() => void)[] = [];
  readonly #later: (() => void)[] = [];
  #isScheduled = false;
  /** The number of requests that have bypassed the queued work since the last iteration. */
  #bypassed = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` in an upcoming iteration, ahead of the callers of `later`. */
  next(work: () => void): void {
    this.#urgent.push(work);
    this.#schedule();
  }

  /** Resolves in an iteration of its own, in FIFO order. */
  later(): Promise<void> {
    return new Promise((resolve) => {
      this.#later.push(resolve);
      this.#schedule();
    });
  }

  /**
   * Records that a request bypassed the queue. Many of these make iterations long, so the next one does as
   * many units of work. Otherwise the queued requests would starve.
   */
  bypass(): undefined {
    if (this.#isScheduled) this.#bypassed++;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.setTimer(0, () => {
      for (let units = Math.max(1, this.#bypassed); units > 0; units--)
        (this.#urgent.shift() ?? this.#later.shift())?.();
      this.#bypassed = 0;
      this.#isScheduled = false;
      if (this.#urgent.length + this.#later.length > 0) this.#schedule();
    });
  }
}
