import { clockToleranceMillis, type Clock } from '../../platform/clock.ts';

/** Beyond it, the oldest entry is forgotten, which only restarts its wait. */
const futureTimesMax = 10_000;

/**
 * Corrects the stored times of past events. One that lies in the future was written by a wrong clock, and counts as
 * the time at which it was first seen, so that nothing waits for it.
 */
export class PastTimes {
  readonly #clock: Clock;
  readonly #seenMillis = new Map<number, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  correct(storedMillis: number): number {
    const nowMillis = this.#clock.wallMillis();
    if (storedMillis <= nowMillis + clockToleranceMillis) return storedMillis;
    const seenMillis = Math.min(this.#seenMillis.get(storedMillis) ?? Infinity, nowMillis);
    this.#seenMillis.set(storedMillis, seenMillis);
    if (this.#seenMillis.size > futureTimesMax)
      this.#seenMillis.delete(this.#seenMillis.keys().next().value!);
    return seenMillis;
  }
}
