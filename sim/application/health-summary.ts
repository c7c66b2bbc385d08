import { compareStrings } from '../../src/base/order.ts';
import { fullMillisOf } from '../checks/availability/outage-tracker.ts';
import { durationMillis } from '../cluster/input/schema.ts';
import { causeKey, type ApplicationReport, type Cause } from '../cluster/service-report.ts';
import { secondsText } from '../engine/core/seconds-text.ts';
import { isAdvisoryFault, isDueToGeneratedNodes } from './findings/classify.ts';
import { findingOf } from './findings/run-findings.ts';
import type { TestPlan } from './plan-application.ts';
import { stopsAllPods, type Origin } from './trials.ts';

/** A cause from the run in which it was worst. One that the manifests show has no run. */
export type FoundCause = Cause &
  Partial<Origin> & {
    /** For a workload without a Service, the longest time without a working pod. */
    readonly downMillis?: number;
  };

export interface HealthResult {
  /** Errors first. */
  readonly causes: readonly FoundCause[];
  /** The workloads without a Service that were measured. */
  readonly workloads: readonly { readonly workload: string; readonly longestOutageMillis: number }[];
  /** The CronJobs that started a Job. */
  readonly cronJobs: readonly string[];
  /** What the runs left out, besides whole Services and kinds of fault. */
  readonly notTested: readonly string[];
}

/** Accumulates what an application's runs found, other than the outages of Services. */
export class HealthSummary {
  readonly #plan: TestPlan;
  readonly #causes = new Map<string, FoundCause>();
  readonly #longestMillis = new Map<string, number>();
  /** The largest number of Jobs that each CronJob started in a run. */
  readonly #jobsStarted = new Map<string, number>();

  constructor(plan: TestPlan) {
    this.#plan = plan;
    for (const cause of plan.doubts) this.#keep(cause);
  }

  /** Returns the run's causes, and the downtimes of its workloads. */
  add(
    { causes: all = [], workloads = [], cronJobs = [], services = [] }: ApplicationReport,
    origin: Origin,
  ): readonly FoundCause[] {
    // Only the whole input shows whether a missing object is a mistake (input-checks/missing-objects.ts).
    const causes = all.filter(
      (cause) => cause.details?.isMissing !== true && !isDueToGeneratedNodes(cause, this.#plan),
    );
    for (const cause of causes) {
      const isAdvisory = cause.reason === 'image-pull' && isAdvisoryFault(origin.fault, this.#plan);
      this.#keep({ ...cause, ...origin, ...(isAdvisory && { severity: 'warning' }) });
    }
    for (const service of services) {
      const diagnosis = service.status === 'never-answered' ? service.diagnosis : undefined;
      if (diagnosis !== undefined && diagnosis.reason !== 'unknown')
        this.#keep({ ...diagnosis, severity: service.role === 'metrics' ? 'warning' : 'error', ...origin });
    }
    for (const { cronJob, started } of cronJobs) raise(this.#jobsStarted, cronJob, started);
    if (stopsAllPods(origin.fault)) return causes;
    const downtimes: FoundCause[] = [];
    const { downtimeMax, outageMax } = this.#plan.application.settings;
    for (const { workload, longestOutageMillis, outages } of workloads) {
      raise(this.#longestMillis, workload, longestOutageMillis);
      for (const outage of outages) {
        const downMillis = fullMillisOf(outage);
        // A worker gets no requests, so its start is not a finding unless the user limits the downtime.
        const isStart = downtimeMax === undefined && outage.reason === 'no-readiness-probe';
        if (isStart || downMillis <= durationMillis(downtimeMax ?? outageMax)) continue;
        const cause = `${workload} had no working pod for ${secondsText(downMillis, 1)}: ${outage.cause}`;
        // Only the return of the node ended such a downtime.
        const isUnlimited = outage.obstacle?.details?.isUnlimited === true;
        downtimes.push({
          ...outage,
          ...origin,
          cause,
          downMillis,
          severity: downtimeMax === undefined && !isUnlimited ? 'warning' : 'error',
        });
      }
    }
    for (const downtime of downtimes) this.#keep(downtime);
    return [...causes, ...downtimes];
  }

  result(): HealthResult {
    const rare = sorted(this.#jobsStarted)
      .filter(([, started]) => started < 2)
      .map(([cronJob]) => cronJob);
    return {
      causes: sorted(this.#causes)
        .map(([, cause]) => ({ ...cause, severity: findingOf(cause, cause.severity, this.#plan).severity }))
        .toSorted((a, b) => compareStrings(a.severity, b.severity)),
      workloads: sorted(this.#longestMillis).map(([workload, longestOutageMillis]) => ({
        workload,
        longestOutageMillis,
      })),
      cronJobs: sorted(this.#jobsStarted).flatMap(([cronJob, started]) => (started > 0 ? cronJob : [])),
      notTested: [
        ...this.#plan.gaps,
        ...rare.map((cronJob) => `${cronJob} started fewer than two Jobs in each run.`),
      ],
    };
  }

  #keep(cause: FoundCause): void {
    const known = this.#causes.get(causeKey(cause));
    const isWorse =
      known === undefined ||
      (compareStrings(cause.severity, known.severity) ||
        (known.downMillis ?? 0) - (cause.downMillis ?? 0) ||
        (cause.seed ?? 0) - (known.seed ?? 0)) < 0;
    if (isWorse) this.#causes.set(causeKey(cause), cause);
  }
}

function raise(maxima: Map<string, number>, key: string, value: number): void {
  maxima.set(key, Math.max(value, maxima.get(key) ?? 0));
}

function sorted<T>(values: ReadonlyMap<string, T>): readonly (readonly [string, T])[] {
  return [...values].toSorted(([a], [b]) => compareStrings(a, b));
}
