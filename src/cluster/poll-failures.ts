import type { CounterFamily, Metrics } from '../base/metrics.ts';
import { transientMillisMax } from '../platform/lasting-errors.ts';
import type { Platform } from '../platform/platform.ts';

/** A poll can end without a success, as when its server is removed. */
const reportedMillis = 90_000;
const warningIntervalMillis = 5 * 60_000;

class PollMetrics {
  readonly failures: CounterFamily;

  constructor(metrics: Metrics) {
    this.failures = metrics.counters(
      'drydock_poll_failures_total',
      'Failed attempts of the background tasks that keep this host in step with the cluster.',
      ['poll'],
    );
  }
}

type Reporting = Pick<Platform, 'clock' | 'logger' | 'metrics' | 'lastingErrors'>;

/** Counts every failure of a repeated background request, and logs them without filling the log. */
export class PollFailures {
  readonly #platform: Reporting;
  readonly #poll: string;
  readonly #message: string;
  #failingSinceMillis: number | undefined;
  #warnedMillis: number | undefined;

  /** `poll` is the label in the metric, and `message` is the warning. */
  constructor(platform: Reporting, poll: string, message: string) {
    this.#platform = platform;
    this.#poll = poll;
    this.#message = message;
    // A series that starts at 0 lets `increase()` see the first failure.
    countPollFailures(platform.metrics, poll, 0);
  }

  /** Records a failure. One that may be transient gives a warning only if the poll keeps failing. */
  failed(problem: string, { mayBeTransient = true } = {}): void {
    const { clock, logger } = this.#platform;
    const nowMillis = clock.monotonicMillis();
    countPollFailures(this.#platform.metrics, this.#poll, 1);
    this.#failingSinceMillis ??= nowMillis;
    this.#platform.lastingErrors?.publish({
      component: 'poll',
      object: this.#poll,
      cause: problem,
      lifetimeMillis: reportedMillis,
    });
    const isLasting = !mayBeTransient || nowMillis - this.#failingSinceMillis >= transientMillisMax;
    if (isLasting && nowMillis - (this.#warnedMillis ?? -Infinity) >= warningIntervalMillis) {
      this.#warnedMillis = nowMillis;
      logger.warn(this.#message, { problem });
    } else {
      logger.debug(this.#message, { problem });
    }
  }

  succeeded(): void {
    this.#platform.lastingErrors?.clear('poll', this.#poll);
    if (this.#warnedMillis !== undefined)
      this.#platform.logger.info('a failing poll has recovered', { poll: this.#poll });
    this.#failingSinceMillis = undefined;
    this.#warnedMillis = undefined;
  }
}

/** Only counts, for a poll that logs its own failures. */
export function countPollFailures(metrics: Metrics | undefined, poll: string, count: number): void {
  metrics?.group(PollMetrics).failures.of(poll).add(count);
}
