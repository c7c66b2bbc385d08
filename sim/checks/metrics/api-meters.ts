/** Measures the load on the API servers: what the clients of `api-load` steps experience, and the lists that reach the store. */

import { loadText, type LoadTally } from '../../cluster/load/load-tally.ts';
import type { Checker, FactType, Observation } from '../../cluster/observations.ts';
import { bySubject, type Readings } from './metric.ts';

const windowMillis = 10_000;

/** Counts the lists that API servers send to the store. Even when many clients relist at once, the watch cache should serve them. */
export class ListMeter implements Checker {
  readonly name = 'list-meter';
  readonly factTypes: readonly FactType[] = ['store-listed'];
  #recent: number[] = [];
  #peak = { count: 0, atMillis: 0 };

  observe({ atMillis }: Observation): undefined {
    this.#recent = [...this.#recent.filter((at) => at > atMillis - windowMillis), atMillis];
    if (this.#recent.length > this.#peak.count) this.#peak = { count: this.#recent.length, atMillis };
  }

  get readings(): Readings {
    const { count, atMillis } = this.#peak;
    const message = `API servers listed from the store ${count} times within ${windowMillis / 1000} s`;
    const explain = (limit: number) => ({ atMillis, message: `${message}; the limit is ${limit}` });
    return count === 0 ? {} : { 'store-lists': { value: count, explain } };
  }
}

export function apiLoadReadings(tallies: readonly LoadTally[], nowMillis: number): Readings {
  return bySubject(tallies.map((tally) => [tally.name, readingsOf(tally, nowMillis)]));
}

function readingsOf(tally: LoadTally, nowMillis: number): Readings {
  const { name, counts, hasTimedOut, untilMillis } = tally;
  const ended = counts.succeeded + counts.rejected + counts.failed;
  const slowest = tally.slowest(nowMillis);
  const span = { fromMillis: 0, untilMillis };
  const described = (problem: string): string => `${problem} (${loadText(tally.report())})`;
  const idle = counts.succeeded === 0 ? `no request of ${name} succeeded` : undefined;
  return {
    'api-latency': {
      value: slowest.millis,
      isUnbounded: hasTimedOut,
      cutShort: hasTimedOut ? 'a request timed out' : idle,
      span,
      explain: (limit) => ({
        atMillis: slowest.sentAtMillis + Math.min(limit, slowest.millis),
        message: described(
          `a request of ${name} ${slowest.millis > limit ? `took more than ${limit / 1000}s` : 'timed out'}`,
        ),
      }),
    },
    ...(ended > 0 && {
      'api-availability': {
        value: (100 * counts.succeeded) / ended,
        span,
        explain: (limit) => ({
          atMillis: Math.min(untilMillis, nowMillis),
          message: described(`fewer than ${limit}% of the requests of ${name} succeeded`),
        }),
      },
    }),
  };
}
