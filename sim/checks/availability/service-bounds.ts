import { hasTrait } from '../../cluster/causes/table.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { fullMillisOf } from './outage-tracker.ts';
import type { ApplicationReport, Measurement, Outage } from '../../cluster/service-report.ts';
import { latencyText, outageText, percentText } from './service-text.ts';

/** Returns how a measurement violates a bound, and the outage that contributes most. */
type Rule = (
  measurement: Measurement,
) => { readonly problem: string; readonly outage: Outage | undefined } | undefined;

/** A name of its own keeps `sim shrink` from reducing an outage to an application that never starts. */
export const neverAnsweredName = 'service-answers';

/** Checks a bound for every Service of the `service` workload. A Service that never answered fails the run. */
class ServiceBound implements Checker {
  readonly name: string;
  readonly factTypes: readonly FactType[] = ['services-measured'];
  readonly #rule: Rule;
  exercised = false;

  constructor(name: string, rule: Rule) {
    this.name = name;
    this.#rule = rule;
  }

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'services-measured') return undefined;
    for (const report of observation.services ?? []) {
      if (report.status === 'not-tested') continue;
      this.exercised = true;
      if (report.role === 'metrics') continue;
      if (report.status !== 'measured') {
        const message = `Service ${report.service} never answered: ${report.reason}`;
        this.exercised = false;
        return { checker: neverAnsweredName, atMillis: observation.atMillis, message };
      }
      const found = report.role === undefined ? this.#rule(report) : undefined;
      if (found === undefined) continue;
      const message = `Service ${report.service} ${found.problem}`;
      if (found.outage === undefined) return { checker: this.name, atMillis: observation.atMillis, message };
      const { startMillis, cause, objects } = found.outage;
      return { checker: this.name, atMillis: startMillis, message: `${message}: ${cause}`, objects };
    }
    return undefined;
  }

  finish(): undefined {
    return undefined;
  }
}

/** `shareMin` is from 0 to 1. */
export function availabilityBound(shareMin: number): Checker {
  return new ServiceBound('availability', ({ availability, outages }) => {
    if (availability >= shareMin) return undefined;
    const problem = `answered ${percentText(availability)} of the requests, less than ${percentText(shareMin)}`;
    return { problem, outage: outages.reduce((a, b) => (b.failures > a.failures ? b : a)) };
  });
}

/** `millisMax` is by the name of a percentile. */
export function latencyBound(millisMax: Readonly<Record<string, number>>): Checker {
  return new ServiceBound('latency', ({ latency, outages }) => {
    for (const [name, limit] of Object.entries(millisMax)) {
      const millis = latency?.percentileMillis[name] ?? Infinity;
      if (millis <= limit) continue;
      if (millis < Infinity)
        return {
          problem: `had a ${name} latency of ${latencyText(millis)}, more than ${latencyText(limit)}`,
          outage: undefined,
        };
      const outage = outages.toSorted((a, b) => b.failures - a.failures)[0];
      return { problem: `failed too many requests for a ${name} latency of ${latencyText(limit)}`, outage };
    }
    return undefined;
  });
}

export function longestOutageBound(millisMax: number): Checker {
  return new ServiceBound('longest-outage', ({ outages }) => {
    const outage = outages.find((one) => fullMillisOf(one) > millisMax);
    return (
      outage && { problem: `was ${outageText(outage)}, longer than ${secondsText(millisMax, 1)}`, outage }
    );
  });
}

/** Returns the number of an outage's failures that count towards `lost-requests`. */
export function lostRequestsOf({ reason, details, failures }: Outage): number {
  return hasTrait(reason, 'avoidable') && details?.assumed !== true ? failures : 0;
}

export function lostRequestsBound(countMax: number): Checker {
  return new ServiceBound('lost-requests', ({ outages }) => {
    const count = outages.reduce((sum, one) => sum + lostRequestsOf(one), 0);
    if (count <= countMax) return undefined;
    const outage = outages.reduce((a, b) => (lostRequestsOf(b) > lostRequestsOf(a) ? b : a));
    return { problem: `lost ${count} of its requests in planned operations, more than ${countMax}`, outage };
  });
}

export function longestDowntimeBound(millisMax: number): Checker {
  return reportChecker('longest-downtime', ({ workloads = [] }) =>
    workloads.flatMap(({ workload, outages }) =>
      outages
        .filter((outage) => fullMillisOf(outage) > millisMax)
        .map((outage) => ({
          message: `${workload} was ${outageText(outage)}, longer than ${secondsText(millisMax, 1)}: ${outage.cause}`,
          objects: outage.objects,
        })),
    ),
  );
}

/** Fails a run of the `health` workload that has found an error. */
export function healthChecker(): Checker {
  return reportChecker('health', ({ causes = [] }) =>
    causes
      .filter(({ severity }) => severity === 'error')
      .map(({ cause, objects }) => ({ message: cause, objects })),
  );
}

function reportChecker(
  name: string,
  problemsOf: (report: ApplicationReport) => readonly Pick<Violation, 'message' | 'objects'>[],
): Checker {
  return {
    name,
    factTypes: ['services-measured'],
    observe: (observation) => {
      const [problem] = observation.type === 'services-measured' ? problemsOf(observation) : [];
      return problem && { checker: name, atMillis: observation.atMillis, ...problem };
    },
    finish: () => undefined,
  };
}
