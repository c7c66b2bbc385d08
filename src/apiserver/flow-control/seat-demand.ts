import type { Clock } from '../../platform/clock.ts';

/** The exponential smoothing coefficient for demand, applied at each adjustment (KEP-1040). */
const smoothing = 0.977;

/** Measures a level's seat demand: the number of its executing and queued requests. */
export class SeatDemand {
  readonly #clock: Clock;
  #current = 0;
  #most = 0;
  #sinceMillis: number;
  #changedMillis: number;
  #seatMillis = 0;
  #squares = 0;
  #smoothed = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#sinceMillis = clock.monotonicMillis();
    this.#changedMillis = this.#sinceMillis;
  }

  change(by: 1 | -1): void {
    this.#account();
    this.#current += by;
    this.#most = Math.max(this.#most, this.#current);
  }

  /**
   * Returns the peak demand and the smoothed demand, which rises at once and decays slowly. Starts a new
   * period.
   */
  take(): { readonly most: number; readonly expected: number } {
    this.#account();
    const millis = this.#changedMillis - this.#sinceMillis;
    const average = millis === 0 ? this.#current : this.#seatMillis / millis;
    const variance = millis === 0 ? 0 : Math.max(0, this.#squares / millis - average ** 2);
    const envelope = average + Math.sqrt(variance);
    this.#smoothed = Math.max(envelope, smoothing * this.#smoothed + (1 - smoothing) * envelope);
    const most = this.#most;
    this.#most = this.#current;
    this.#sinceMillis = this.#changedMillis;
    this.#seatMillis = 0;
    this.#squares = 0;
    return { most, expected: this.#smoothed };
  }

  #account(): void {
    const now = this.#clock.monotonicMillis();
    const millis = now - this.#changedMillis;
    this.#seatMillis += this.#current * millis;
    this.#squares += this.#current ** 2 * millis;
    this.#changedMillis = now;
  }
}
