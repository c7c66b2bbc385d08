import type { Clock } from '../../platform/clock.ts';

/**
 * The turns of the event loop, which serves everybody. Each does one piece of the work that has had to wait: who comes meanwhile is heard
 * after that one, not after all that the store has just answered. Its bound is that of seats.
 */
export class Turns {
  readonly #clock: Clock;
  readonly #urgent: (() => void)[] = [];
  readonly #later: (() => void)[] = [];
  #isPlanned = false;
  /** Requests that have passed those that wait, since the last turn. */
  #passed = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` in the next turn. */
  next(work: () => void): void {
    this.#urgent.push(work);
    this.#plan();
  }

  /** Resolves in a turn of its own, in the order in which it was asked. */
  later(): Promise<void> {
    return new Promise((resolve) => {
      this.#later.push(resolve);
      this.#plan();
    });
  }

  /** A request is answered out of turn. Many such make turns long and rare: the next one does as many pieces, or those that wait would starve. */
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
