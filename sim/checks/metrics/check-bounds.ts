/**
 * Compares a run's metrics with its bounds.
 *
 * Invariants:
 * - The outcome of a bound follows from the reported value of its metric alone.
 * - A bound holds only if its metric was measured, and is whole.
 */

import type { Violation } from '../../cluster/observations.ts';
import type { ServiceReport } from '../../cluster/service-report.ts';
import { targetLabel, type ServiceTarget } from '../availability/service-workload.ts';
import { groupOf, limitsOf, type Bounds, type Limit } from './bounds.ts';
import { valueText } from './metric-text.ts';
import { describeMetric, type Reading } from './metric.ts';
import { endedEarlyText } from './run-meters.ts';
import { summedMetrics } from './service-metrics.ts';

/** A name of its own keeps `sim shrink` from reducing an outage to an application that never starts. */
export const neverAnsweredName = 'service-answers';

export interface BoundResult extends Limit {
  /** Absent if the run did not measure the metric. */
  readonly value?: number;
  readonly outcome: 'held' | 'violated' | 'not-exercised';
  /** Why the bound was not exercised. */
  readonly reason?: string;
}

interface BoundedRun {
  readonly services?: readonly ServiceReport[];
  readonly nowMillis: number;
  readonly hasEndedEarly: boolean;
}

/** Applies each shared bound of Services to every client that has neither a role nor its own bound with that name. */
export function scenarioLimits(shared: Bounds, clients: readonly ServiceTarget[]): readonly Limit[] {
  const forClient = (limit: Limit, client: ServiceTarget): Limit => ({
    ...limit,
    metric: `${limit.metric}:${targetLabel(client)}`,
  });
  return [
    ...limitsOf(shared).flatMap((limit) => {
      const { name, metric } = limit;
      if (groupOf(metric) !== 'services' || metric.includes(':') || summedMetrics.includes(metric))
        return limit;
      const covered = clients.filter(({ role, bounds = {} }) => role === undefined && !(name in bounds));
      return covered.map((client) => forClient(limit, client));
    }),
    ...clients.flatMap((client) => limitsOf(client.bounds ?? {}).map((limit) => forClient(limit, client))),
  ];
}

/** Returns the result of each limit, and the first violation of each bound. */
export function checkBounds(
  limits: readonly Limit[],
  readings: ReadonlyMap<string, Reading>,
  { services = [], nowMillis, hasEndedEarly }: BoundedRun,
): {
  readonly results: readonly BoundResult[];
  readonly violations: readonly Violation[];
} {
  const silent = services.filter(({ status }) => status === 'never-answered');
  const results = limits.map((limit) => {
    const isSilent = silent.some(({ service }) => limit.metric.endsWith(`:${service}`));
    return resultOf(limit, isSilent ? undefined : readings.get(limit.metric), hasEndedEarly);
  });
  const violated = results.filter(({ outcome }) => outcome === 'violated');
  const violations = [...Map.groupBy(violated, ({ name }) => name).values()].map(([first]): Violation => {
    const { name, metric, limit } = first!;
    const breach = readings.get(metric)!.explain?.(limit) ?? { message: boundText(first!) };
    // What has stopped a run stays its first violation.
    return { checker: name, ...breach, atMillis: (hasEndedEarly ? undefined : breach.atMillis) ?? nowMillis };
  });
  const isBounded = ({ service, role }: ServiceReport): boolean =>
    limits.some(
      ({ metric }) =>
        groupOf(metric) === 'services' && (role !== 'metrics' || metric.endsWith(`:${service}`)),
    );
  const unanswered = hasEndedEarly ? undefined : silent.find(isBounded);
  if (unanswered?.status !== 'never-answered') return { results, violations };
  const message = `Service ${unanswered.service} never answered: ${unanswered.reason}`;
  return {
    results,
    violations: [...violations, { checker: neverAnsweredName, atMillis: nowMillis, message }],
  };
}

function resultOf(limit: Limit, reading: Reading | undefined, hasEndedEarly: boolean): BoundResult {
  if (reading === undefined)
    return { ...limit, outcome: 'not-exercised', reason: `the run did not measure ${limit.metric}` };
  const { value, isUnbounded = false, cutShort = hasEndedEarly ? endedEarlyText : undefined } = reading;
  // A percentage is compared without the error of its conversion.
  const excess = (isMinimum(limit.metric) ? -1 : 1) * (value - limit.limit);
  if (isUnbounded || excess > 1e-9) return { ...limit, value, outcome: 'violated' };
  return cutShort === undefined
    ? { ...limit, value, outcome: 'held' }
    : { ...limit, value, outcome: 'not-exercised', reason: cutShort };
}

export function isMinimum(metric: string): boolean {
  return describeMetric(metric).better !== 'less';
}

/** Describes a metric beside its limit, such as `write-gap 1508 ms (at most 6000 ms)`. */
export function boundText({ metric, limit, value }: BoundResult, isCutShort = false): string {
  const measured = value === undefined ? 'was not measured' : valueText(metric, value);
  return `${metric} ${measured}${isCutShort ? ', cut short' : ''} (${isMinimum(metric) ? 'at least' : 'at most'} ${valueText(metric, limit)})`;
}
