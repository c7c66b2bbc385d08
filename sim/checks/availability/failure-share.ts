/**
 * Finds the periods in which most requests of a client with a rate fail.
 *
 * Invariant: a period begins with an interval in which most requests failed, and lasts while most requests of its
 * last `windowMillis` did. It needs no later result, so that an outage can be explained while it happens.
 */

const windowMillis = 1000;
/** If one of two pods is down, the failures exceed the successes by this many standard deviations almost never. */
const deviationsMin = 5;

interface Counts {
  readonly sentMillis: number;
  /** The failures minus the successes. */
  readonly excess: number;
}

export class FailureShare {
  /** Empty outside a period. */
  #window: readonly Counts[] = [];
  #excess = 0;
  #requests = 0;

  get isInPeriod(): boolean {
    return this.#window.length > 0;
  }

  /** Whether most requests of the period's last interval failed. */
  get isFailing(): boolean {
    return (this.#window.at(-1)?.excess ?? 0) > 0;
  }

  /** Whether chance cannot explain the failures of the period. */
  get isSignificant(): boolean {
    return this.#excess > deviationsMin * Math.sqrt(this.#requests);
  }

  add(sentMillis: number, successes: number, failures: number): void {
    const excess = failures - successes;
    const recent = this.#window.filter((one) => one.sentMillis > sentMillis - windowMillis);
    const isMajority = recent.reduce((sum, one) => sum + one.excess, excess) > 0;
    this.#window = isMajority ? [...recent, { sentMillis, excess }] : [];
    this.#excess = isMajority ? this.#excess + excess : 0;
    this.#requests = isMajority ? this.#requests + successes + failures : 0;
  }
}
