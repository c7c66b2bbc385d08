import { hasTrait } from '../../cluster/causes/table.ts';
import {
  durationMillis,
  durationSchema,
  either,
  objectSchema,
  type Schema,
} from '../../cluster/input/schema.ts';
import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import { fullMillisOf } from './outage-tracker.ts';
import type { ApplicationReport, Measurement, Outage } from '../../cluster/service-report.ts';
import { latencyText, outageText, percentText } from './service-text.ts';
import { percentiles } from './timed-sender.ts';

/** Returns how a measurement violates a bound, and the outage that contributes most. */
type Rule = (
  measurement: Measurement,
) => { readonly problem: string; readonly outage: Outage | undefined } | undefined;

/** A name of its own keeps `sim shrink` from reducing an outage to an application that never starts. */
export const neverAnsweredName = 'service-answers';

export const percentSchema = {
  type: 'string',
  pattern: '^(100|[0-9]{1,2}(\\.[0-9]+)?)%$',
  description: 'a percentage such as 99.5%',
};

/** The bounds that `expect.bounds` sets for all clients of the `service` workload, and a client's `bounds` for itself. */
export const serviceBounds = {
  availability: {
    schema: percentSchema,
    ruleOf: (value) => availabilityRule(Number.parseFloat(value as string) / 100),
  },
  'longest-outage': {
    schema: durationSchema,
    ruleOf: (value) => longestOutageRule(durationMillis(value as string)),
  },
  latency: {
    schema: either(
      { type: 'object' },
      {
        ...objectSchema(Object.fromEntries(Object.keys(percentiles).map((name) => [name, durationSchema]))),
        minProperties: 1,
      },
      durationSchema,
    ),
    ruleOf(value) {
      const limits = Object.entries(
        typeof value === 'string' ? { p99: value } : (value as Record<string, string>),
      );
      return latencyRule(Object.fromEntries(limits.map(([name, limit]) => [name, durationMillis(limit)])));
    },
  },
  'lost-requests': {
    schema: { type: 'integer', minimum: 0 },
    ruleOf: (value) => lostRequestsRule(value as number),
  },
} satisfies Readonly<Record<string, { readonly schema: Schema; ruleOf(value: unknown): Rule }>>;

export type ServiceBounds = Readonly<Partial<Record<keyof typeof serviceBounds, unknown>>>;

/** Checks a bound for every Service of the `service` workload. A Service that never answered fails the run. */
export class ServiceBound implements Checker {
  readonly name: string;
  readonly factTypes: readonly FactType[] = ['services-measured'];
  readonly #shared: Rule | undefined;
  readonly #own: readonly (Rule | undefined)[];
  exercised = false;

  /** `own` has the bounds of each client, which replace the `shared` ones. */
  constructor(name: keyof ServiceBounds, shared: ServiceBounds, own: readonly ServiceBounds[]) {
    const ruleOf = (bounds: ServiceBounds): Rule | undefined =>
      bounds[name] === undefined ? undefined : serviceBounds[name].ruleOf(bounds[name]);
    this.name = name;
    this.#shared = ruleOf(shared);
    this.#own = own.map(ruleOf);
  }

  observe(observation: Observation): Violation | undefined {
    if (observation.type !== 'services-measured') return undefined;
    for (const [i, report] of (observation.services ?? []).entries()) {
      const own = this.#own[i];
      if (report.status === 'not-tested' || (own ?? this.#shared) === undefined) continue;
      this.exercised = true;
      if (report.role === 'metrics' && own === undefined) continue;
      if (report.status !== 'measured') {
        const message = `Service ${report.service} never answered: ${report.reason}`;
        this.exercised = false;
        return { checker: neverAnsweredName, atMillis: observation.atMillis, message };
      }
      const found = (own ?? (report.role === undefined ? this.#shared : undefined))?.(report);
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
function availabilityRule(shareMin: number): Rule {
  return ({ availability, outages }) => {
    if (availability >= shareMin) return undefined;
    const problem = `answered ${percentText(availability)} of the requests, less than ${percentText(shareMin)}`;
    return { problem, outage: outages.reduce((a, b) => (b.failures > a.failures ? b : a)) };
  };
}

/** `millisMax` is by the name of a percentile. */
function latencyRule(millisMax: Readonly<Record<string, number>>): Rule {
  return ({ latency, outages }) => {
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
  };
}

function longestOutageRule(millisMax: number): Rule {
  return ({ outages }) => {
    const outage = outages.find((one) => fullMillisOf(one) > millisMax);
    return (
      outage && { problem: `was ${outageText(outage)}, longer than ${secondsText(millisMax, 1)}`, outage }
    );
  };
}

/** Returns the number of an outage's failures that count towards `lost-requests`. */
export function lostRequestsOf({ reason, details, failures }: Outage): number {
  return hasTrait(reason, 'avoidable') && details?.assumed !== true ? failures : 0;
}

function lostRequestsRule(countMax: number): Rule {
  return ({ outages }) => {
    const count = outages.reduce((sum, one) => sum + lostRequestsOf(one), 0);
    if (count <= countMax) return undefined;
    const outage = outages.reduce((a, b) => (lostRequestsOf(b) > lostRequestsOf(a) ? b : a));
    return { problem: `lost ${count} of its requests in planned operations, more than ${countMax}`, outage };
  };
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
