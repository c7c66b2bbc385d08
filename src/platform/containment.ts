/**
 * What happens when a bug throws inside one unit of work: a request, a reconcile, a pod sync.
 *
 * A real cluster logs and counts the exception and continues, so that one bad input cannot stop a server.
 * Simulations and tests fail instead, so that no bug hides behind a retry. Raft, the WAL and the code that
 * applies log entries never use this: after an exception there, the member's state cannot be trusted.
 */

import { exponentialDelayMillis } from '../base/exponential-delay.ts';
import type { Metrics } from '../base/metrics.ts';
import type { Clock } from './clock.ts';
import { causeOf, type LastingErrors } from './lasting-errors.ts';
import type { LogFields } from './logger.ts';

/** The units of work that can fail alone. They are the values of the metric's `site` label. */
export const containmentSites = [
  'request',
  'watch',
  'reconcile',
  'scheduling-cycle',
  'pod-sync',
  'background-task',
] as const;

export type ContainmentSite = (typeof containmentSites)[number];

export interface Containment {
  /**
   * Reports an unexpected exception. When this returns, the caller responds with an internal error or retries
   * with backoff. In simulations and tests it throws `error` again.
   */
  contain(site: ContainmentSite, error: unknown, fields?: LogFields): void;
  /** The number of exceptions that this process has contained at `site`. */
  countOf(site: ContainmentSite): number;
}

/** Contains nothing: every exception propagates and fails the run. */
export const noContainment: Containment = {
  contain(_site, error) {
    throw error;
  },
  countOf: () => 0,
};

/** The delay before a failed task is started again. It doubles with each failure, up to the maximum. */
const restartMillisMin = 1000;
const restartMillisMax = 60_000;
/** A task that has run for this long after a restart counts as recovered. */
const recoveredMillisMin = 10_000;

interface TaskHost {
  readonly clock: Clock;
  readonly containment: Containment;
  readonly lastingErrors?: LastingErrors | undefined;
}

/**
 * Runs a background task until it returns or `signal` aborts. After an exception, contains it and starts the
 * task again with backoff. The task must therefore be safe to run more than once.
 */
export async function runContained(
  { clock, containment, lastingErrors }: TaskHost,
  task: string,
  run: (signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 0; ; failures++) {
    const startedAtMillis = clock.monotonicMillis();
    let cause: string;
    try {
      return await run(signal);
    } catch (error) {
      containment.contain('background-task', error, { task });
      cause = causeOf(error);
    }
    if (clock.monotonicMillis() - startedAtMillis > restartMillisMax) failures = 0;
    const delayMillis = exponentialDelayMillis(restartMillisMin, restartMillisMax, failures);
    const lifetimeMillis = delayMillis + recoveredMillisMin;
    lastingErrors?.publish({ component: 'task', object: task, cause, lifetimeMillis });
    if (!(await clock.sleep(delayMillis, signal))) return;
  }
}

/** Registers `drydock_contained_exceptions_total`. */
export function addContainmentMetrics(metrics: Metrics, containment: Containment): void {
  metrics.labelled(
    'drydock_contained_exceptions_total',
    'Unexpected exceptions that were logged and did not stop the process, by unit of work.',
    'counter',
    ['site'],
    () => containmentSites.map((site) => [[site], containment.countOf(site)] as const),
  );
}
