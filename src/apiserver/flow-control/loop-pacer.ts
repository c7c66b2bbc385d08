import type { Clock } from '../../platform/clock.ts';

/**
 * Paces delayed work at one unit per event loop iteration. A new request then waits for one unit, and not for
 * all requests whose store calls have just completed. The number of seats bounds its queues.
 */
export class Turns {
  readonly #clock: Clock;
  readonly #urgent: (() => void)[] = [];
  readonly #later: (() => void)[] = [];
  #isPlanned = false;
  /** The number of requests that have bypassed the queued work since the last iteration. */
  #passed = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` in an upcoming iteration, ahead of the callers of `later`. */
  next(work: () => void): void {
    this.#urgent.push(work);
    this.#plan();
  }

  /** Resolves in an iteration of its own, in FIFO order. */
  later(): Promise<void> {
    return new Promise((resolve) => {
      this.#later.push(resolve);
      this.#plan();
    });
  }

  /**
   * Records that a request bypassed the queue. Many of these make iterations long, so the next one does as
   * many units of work. Otherwise the queued requests would starve.
   */
  pass(): undefined {
    if (this.#isPlanned) this.#passed++;
  }

  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.#clock.setTimer(0, () => {
      for (let pieces = Math.max(1, this.#passed); pieces > 0; pieces--)
        (this.#urgent.shift() ?? this.#later.shift())?.();
      this.#passed = 0;
      this.#isPlanned = false;
      if (this.#urgent.length + this.#later.length > 0) this.#plan();
    });
  }
}
