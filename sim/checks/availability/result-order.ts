/**
 * Collects the results of overlapping requests by the interval in which they were sent.
 *
 * Invariants:
 * - An interval is passed on once, when it has ended and all its requests have a result.
 * - Intervals are passed on in order of time.
 */

export interface Interval<Failure> {
  readonly startMillis: number;
  pending: number;
  successes: number;
  readonly failures: Failure[];
}

export class ResultOrder<Failure> {
  readonly #intervals: Interval<Failure>[] = [];
  readonly #record: (interval: Interval<Failure>) => void;

  constructor(record: (interval: Interval<Failure>) => void) {
    this.#record = record;
  }

  /** Begins an interval with a known number of requests. */
  begin(startMillis: number, requests: number): Interval<Failure> {
    const interval = { startMillis, pending: requests, successes: 0, failures: [] };
    if (requests > 0) this.#intervals.push(interval);
    return interval;
  }

  add(interval: Interval<Failure>, failure: Failure | undefined): void {
    interval.pending--;
    if (failure === undefined) interval.successes++;
    else interval.failures.push(failure);
    while (this.#intervals[0]?.pending === 0) this.#record(this.#intervals.shift()!);
  }
}
