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

  #plan(): void {
    if (this.#isPlanned) return;
    this.#isPlanned = true;
    this.#clock.setTimer(0, () => {
      this.#isPlanned = false;
      const work = this.#urgent.shift() ?? this.#later.shift();
      work?.();
      if (this.#urgent.length + this.#later.length > 0) this.#plan();
    });
  }
}
