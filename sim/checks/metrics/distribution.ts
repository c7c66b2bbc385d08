/** The distributions of the metrics of many runs. They do not depend on the order in which runs finish. */

import { sum } from '../../../src/base/lists.ts';
import { compareStrings } from '../../../src/base/order.ts';
import { baseNameOf, metricNames, type Measured } from './metric.ts';

export interface Distribution {
  /** The number of runs that had the whole metric. The statistics are of these runs, and NaN if there is none. */
  readonly runs: number;
  /** The number of further runs in which it was cut short, if there are any. */
  readonly cutShort?: number;
  readonly mean: number;
  readonly min: number;
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly max: number;
}

/** Values are rounded to this many digits, which bounds the memory of a sweep of any length. */
const significantDigits = 6;

export class MetricDistributions {
  /** For each metric, the number of runs with each value. */
  readonly #counts = new Map<string, Map<number, number>>();
  readonly #cutShort = new Map<string, number>();

  add({ metrics, cutShort = [] }: Measured): void {
    for (const name of cutShort) this.#cutShort.set(name, (this.#cutShort.get(name) ?? 0) + 1);
    for (const [name, exact] of Object.entries(metrics)) {
      const counts = this.#counts.getOrInsertComputed(name, () => new Map<number, number>());
      if (cutShort.includes(name)) continue;
      const value = exact === 0 ? 0 : Number(exact.toPrecision(significantDigits));
      counts.set(value, (counts.get(value) ?? 0) + 1);
    }
  }

  report(): Readonly<Record<string, Distribution>> {
    const rankOf = (name: string): number => metricNames.indexOf(baseNameOf(name));
    return Object.fromEntries(
      [...this.#counts]
        .toSorted(([a], [b]) => rankOf(a) - rankOf(b) || compareStrings(a, b))
        .map(([name, counts]) => [
          name,
          {
            ...distributionOf([...counts].toSorted(([a], [b]) => a - b)),
            ...(this.#cutShort.has(name) && { cutShort: this.#cutShort.get(name)! }),
          },
        ]),
    );
  }
}

function distributionOf(counts: readonly (readonly [value: number, runs: number])[]): Distribution {
  const runs = sum(counts.map(([, count]) => count));
  const at = (share: number): number => {
    let seen = 0;
    return counts.find(([, count]) => (seen += count) >= share * runs)?.[0] ?? NaN;
  };
  const mean = sum(counts.map(([value, count]) => value * count)) / runs;
  return { runs, mean, min: at(0), p50: at(0.5), p90: at(0.9), p99: at(0.99), max: at(1) };
}
