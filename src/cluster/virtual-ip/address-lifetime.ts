/**
 * Chooses the time after which the kernel removes an address that is not assigned again. It must be short, because
 * clients fail for that long if the holder was killed or hangs. But a busy host is late too, and a fixed lifetime would
 * leave its address without any holder. So the lifetime follows the recent intervals between assignments.
 */

/** An interval may be this many times longer than the longest recent one. */
const marginFactor = 4;
const lifetimeSecondsMax = 30;
/** An interval counts for between one and two periods of this length. */
const periodMillis = 60_000;

export class AddressLifetime {
  readonly #secondsMin: number;
  #assignedAtMillis: number | undefined;
  #period = 0;
  /** The longest intervals of the current period and of the previous one. */
  #longestMillis: readonly [number, number] = [0, 0];

  constructor(secondsMin: number) {
    this.#secondsMin = secondsMin;
  }

  /** Records that the host's addresses are about to be assigned, and returns their lifetime in seconds. */
  renew(nowMillis: number): number {
    const period = Math.floor(nowMillis / periodMillis);
    if (period !== this.#period)
      this.#longestMillis = [0, period === this.#period + 1 ? this.#longestMillis[0] : 0];
    const [current, previous] = this.#longestMillis;
    this.#longestMillis = [Math.max(current, nowMillis - (this.#assignedAtMillis ?? nowMillis)), previous];
    [this.#period, this.#assignedAtMillis] = [period, nowMillis];
    const seconds = Math.floor((marginFactor * Math.max(...this.#longestMillis)) / 1000);
    return Math.min(lifetimeSecondsMax, Math.max(this.#secondsMin, seconds));
  }

  /** Records that the host has no address, so that the time until the next assignment does not count as a delay. */
  suspend(): void {
    this.#assignedAtMillis = undefined;
  }
}
