import { fullMillisOf } from '../checks/availability/outage-tracker.ts';
import { percentText } from '../checks/availability/service-text.ts';
import {
  causeKey,
  type Diagnosis,
  type Measurement,
  type Outage,
  type ServiceReport,
} from '../cluster/service-report.ts';
import { withGuess } from './findings/attribute.ts';
import {
  mayHaveGate,
  countedLossOf,
  isAcceptedRisk,
  isAdvisoryFault,
  sourceOf,
} from './findings/classify.ts';
import type { Finding } from './findings/finding.ts';
import { findingOf, outageFindings } from './findings/run-findings.ts';
import type { TestPlan } from './plan-application.ts';
import { isOutageUnavoidable, trialOf, type Origin } from './trials.ts';

/** The worst of a Service's outages that have the same extent, reason, culprit and obstacle. */
type WorstOutage = Outage &
  Origin & {
    readonly occurrences: number;
    /** Whether this outage fails the test. */
    readonly exceedsLimit: boolean;
  };

export interface ServiceResult {
  readonly service: string;
  /** `not-tested` if the Service cannot be tested, or no run got as far as measuring it. */
  readonly verdict: 'passed' | 'failed' | 'not-tested';
  /** Why it failed or was not tested. */
  readonly reason?: string;
  /** If set, the figures leave out the outages from which the Service recovered. */
  readonly role?: ServiceReport['role'];
  readonly replay?: string;
  readonly requests: number;
  readonly failures: number;
  /** The share of requests that succeeded in all runs, and in the worst run. Null if there were none. */
  readonly availability: number | null;
  readonly lowestAvailability: number | null;
  readonly longestOutageMillis: number;
  /** Full outages first, and then by length. */
  readonly outages: readonly WorstOutage[];
}

export interface Limits {
  readonly outageMillisMax: number;
  readonly availabilityMin: number;
  readonly lostRequestsMax: number;
}

/** Accumulates what the clients of one Service observed. The `add` methods return the run's findings. */
export class ServiceSummary {
  readonly #service: string;
  readonly #plan: TestPlan;
  readonly #limits: Limits;
  readonly #outages = new Map<string, WorstOutage>();
  #role: ServiceReport['role'];
  #requests = 0;
  #failures = 0;
  #longestMillis = 0;
  #lowest: (Origin & { readonly availability: number }) | undefined;
  #neverAnswered: (Origin & { readonly reason: string }) | undefined;

  constructor(service: string, plan: TestPlan, limits: Limits) {
    this.#service = service;
    this.#plan = plan;
    this.#limits = limits;
  }

  addSilence(
    { reason, diagnosis = this.#blame(reason), role }: Exclude<ServiceReport, Measurement>,
    origin: Origin,
  ): Finding {
    if (role === 'metrics')
      return { ...findingOf(diagnosis, 'warning', this.#plan), services: [this.#service] };
    if (origin.seed < (this.#neverAnswered?.seed ?? Infinity)) this.#neverAnswered = { ...origin, reason };
    return {
      ...findingOf(diagnosis, 'error', this.#plan),
      stall: 'response',
      services: [this.#service],
    };
  }

  /** `all` has the reports of all Services in the run. */
  addMeasurement(
    measurement: Extract<ServiceReport, Measurement>,
    all: readonly ServiceReport[],
    origin: Origin,
  ): readonly Finding[] {
    const [service, plan, lowest] = [this.#service, this.#plan, this.#lowest];
    const { outageMillisMax, lostRequestsMax, availabilityMin } = this.#limits;
    const isUnavoidable =
      measurement.role !== undefined ||
      isOutageUnavoidable(plan.application, trialOf(plan.application.settings, origin.seed), service);
    const { requests, failures, availability, outages } = isUnavoidable
      ? withoutEndedOutages(measurement)
      : measurement;
    this.#role = measurement.role;
    this.#requests += requests;
    this.#failures += failures;
    if (lowest === undefined || (availability - lowest.availability || origin.seed - lowest.seed) < 0)
      this.#lowest = { ...origin, availability };
    const losesTooMany =
      outages.reduce((sum, one) => sum + countedLossOf(one, all, plan), 0) > lostRequestsMax;
    const findings = [...outages, ...outages.flatMap(({ concurrent }) => concurrent ?? [])].flatMap(
      (outage) => {
        const source = sourceOf(outage, all);
        const exceedsLimit =
          measurement.role !== 'metrics' &&
          !isAdvisoryFault(origin.fault, plan) &&
          !mayHaveGate(source, plan) &&
          (outage.ongoing === true || !plan.auxiliary.includes(service)) &&
          ((fullMillisOf(outage) > outageMillisMax && !isAcceptedRisk(source, origin.fault, plan)) ||
            (losesTooMany && countedLossOf(outage, all, plan) > 0));
        // The outage may itself rest on a guess, or reach this Service only through a guessed dependency.
        const guess = findingOf(source, 'error', plan).guess ?? findingOf(outage, 'error', plan).guess;
        this.#keep({
          ...outage,
          ...origin,
          occurrences: 1,
          exceedsLimit: exceedsLimit && guess === undefined,
        });
        return outageFindings(service, source, exceedsLimit, plan).map((one) => withGuess(one, guess));
      },
    );
    if (!(availability < availabilityMin)) return findings;
    const low = this.#blame(
      `${service} answered ${percentText(availability)} of the requests, less than ${percentText(availabilityMin)}`,
    );
    return [
      ...findings,
      { ...findingOf(low, 'error', plan, 'low-availability'), services: [service], failedRequests: failures },
    ];
  }

  result(): ServiceResult {
    const [service, requests, failures, lowest, neverAnswered] = [
      this.#service,
      this.#requests,
      this.#failures,
      this.#lowest,
      this.#neverAnswered,
    ];
    const outages = [...this.#outages.values()].toSorted(bySeverity);
    const figures =
      lowest === undefined
        ? unmeasured
        : {
            ...(this.#role && { role: this.#role }),
            requests,
            failures,
            availability: (requests - failures) / requests,
            lowestAvailability: lowest.availability,
            longestOutageMillis: this.#longestMillis,
            outages,
          };
    const failed = (reason: string, { replay }: Origin): ServiceResult => ({
      service,
      verdict: 'failed',
      reason,
      replay,
      ...figures,
    });
    const { outageMax, availabilityMin } = this.#plan.application.settings;
    if (neverAnswered !== undefined)
      return failed(`it never answered: ${neverAnswered.reason}`, neverAnswered);
    if (lowest === undefined)
      return {
        service,
        verdict: 'not-tested',
        reason: this.#plan.application.exposure.singleWriterServices.includes(service)
          ? 'no run measured it; a rollout does not, because a pod must release its disk'
          : 'the runs ended before it answered',
        ...figures,
      };
    const long = outages.find((one) => one.exceedsLimit && fullMillisOf(one) > this.#limits.outageMillisMax);
    if (long !== undefined) return failed(`it was down for longer than ${outageMax}`, long);
    if (lowest.availability < this.#limits.availabilityMin)
      return failed(`it answered less than ${availabilityMin} of the requests while ${lowest.trial}`, lowest);
    const loss = outages.find(({ exceedsLimit }) => exceedsLimit);
    if (loss !== undefined)
      return failed(`it lost more than ${this.#limits.lostRequestsMax} requests in planned operations`, loss);
    return { service, verdict: 'passed', ...figures };
  }

  #keep(found: WorstOutage): void {
    const key = `${found.extent} ${causeKey(found)} ${found.obstacle?.reason}`;
    const known = this.#outages.get(key);
    const isWorse =
      known === undefined ||
      (Number(known.exceedsLimit) - Number(found.exceedsLimit) || bySeverity(found, known)) < 0;
    this.#outages.set(key, { ...(isWorse ? found : known), occurrences: (known?.occurrences ?? 0) + 1 });
    this.#longestMillis = Math.max(this.#longestMillis, fullMillisOf(found));
  }

  #blame(cause: string): Diagnosis {
    const [namespace = '', name = ''] = this.#service.split(/[/:]/);
    return { reason: 'unknown', cause, objects: [], culprit: { kind: 'Service', namespace, name } };
  }
}

export const unmeasured = {
  requests: 0,
  failures: 0,
  availability: null,
  lowestAvailability: null,
  longestOutageMillis: 0,
  outages: [],
} as const;

/** Leaves out the outages from which the Service recovered, and their requests. */
function withoutEndedOutages(measurement: Measurement): Measurement {
  const outages = measurement.outages.filter(({ ongoing }) => ongoing === true);
  const failures = outages.reduce((sum, outage) => sum + outage.failures, 0);
  const requests = measurement.requests - measurement.failures + failures;
  return { ...measurement, outages, failures, requests, availability: 1 - failures / requests };
}

function bySeverity(a: WorstOutage, b: WorstOutage): number {
  return (
    fullMillisOf(b) - fullMillisOf(a) ||
    b.failures - a.failures ||
    a.seed - b.seed ||
    a.startMillis - b.startMillis
  );
}
