/**
 * sim/checks/availability implements the `service` workload: it sends requests to Services, measures their
 * availability, and explains each outage from the run's ground truth.
 */

import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Details } from './causes/details.ts';
import type { Basis } from './causes/entry.ts';
import type { CauseName, CauseWith, RequiredDetail } from './causes/table.ts';
import type { ResourceReport } from './load/usage-log.ts';
import { objectLabel } from './cluster-state.ts';

/** The kinds of damage that an operation can report (sim/checks/operations/damage.ts). */
export type DamageReason =
  | 'blocked-drain'
  | 'replica-drop'
  | 'apply-rejected'
  | 'helm-hook'
  | 'hook-dependency'
  | 'restart-cascade';

/** An object that the user manages, such as a pod's Deployment instead of the pod. */
export interface Culprit {
  readonly kind: string;
  readonly namespace?: string;
  readonly name: string;
}

export function culpritOf({ kind = '', metadata: { namespace, name } }: ApiObject): Culprit {
  return { kind, ...(namespace !== undefined && { namespace }), name };
}

type PlainCause = CauseWith<{ details: readonly [] }>;

/** The name of a cause, with the details that the table requires for it. */
type Reason =
  | { readonly reason: PlainCause }
  | {
      [Name in CauseName]: { readonly reason: Name; readonly details: Pick<Details, RequiredDetail<Name>> };
    }[Exclude<CauseName, PlainCause>];

export type Explanation = Reason & {
  /** Set if it differs from the basis in the table of causes. */
  readonly basis?: Basis;
  /** What happened, in terms of the application's objects. */
  readonly cause: string;
  /** The standard way to prevent it, if there is one. */
  readonly remedy?: string;
  /** The object that is at fault. */
  readonly culprit?: Culprit;
  /** The names and figures that a remedy needs. Its keys depend on `reason`. */
  readonly details?: Partial<Details>;
  /** What prevented recovery. `cause` and `remedy` include its texts. */
  readonly obstacle?: Diagnosis;
  /** Why a dependency was down. `cause` and `remedy` include its texts. */
  readonly source?: Diagnosis;
};

export type Diagnosis = Explanation & {
  /** The objects involved, as `objectLabel` names them. */
  readonly objects: readonly string[];
};

export function blame(culprit: ApiObject, explanation: Explanation): Diagnosis {
  return { ...explanation, objects: [objectLabel(culprit)], culprit: culpritOf(culprit) };
}

/** A problem that is not an outage of a Service, such as the reason why a wait failed. */
export type Cause = Diagnosis & {
  /** A warning rests on an assumption, or may be intended. */
  readonly severity: 'error' | 'warning';
};

/** Returns a key that is equal for the same fault of the same object. */
export function causeKey({ reason, culprit }: Diagnosis): string {
  return `${reason} ${culprit?.kind} ${culprit?.namespace}/${culprit?.name}`;
}

/** Keeps the first of the causes that have the same key. */
export function distinctCauses(causes: readonly Cause[]): readonly Cause[] {
  const first = new Map<string, Cause>();
  for (const cause of causes) first.getOrInsert(causeKey(cause), cause);
  return [...first.values()];
}

/** A period in which requests failed. */
export type Outage = Diagnosis & {
  /** `full` if no endpoint answered, and `partial` if other endpoints did. */
  readonly extent: 'full' | 'partial';
  readonly startMillis: number;
  readonly endMillis: number;
  readonly failures: number;
  /** The failures that no fault explains. */
  readonly lost: number;
  /** Set if the outage is that of the callers on this node, while those on others got responses. */
  readonly node?: string;
  /** Set if the run ended before the Service answered again. */
  readonly ongoing?: true;
  /** For the reason `dependency`, the first period in which the Service would have been down without it too. */
  readonly concurrent?: Outage;
};

/** Request counts in consecutive intervals, starting at time 0. */
export interface AvailabilitySeries {
  readonly intervalMillis: number;
  readonly requests: readonly number[];
  readonly failures: readonly number[];
}

/** What the clients of one Service observed, from its first answer to the end of the run. */
export interface Measurement {
  readonly firstAnswerMillis: number;
  readonly requests: number;
  readonly failures: number;
  /** The failures that no injected fault and no stated behaviour explains (lost-requests.ts). */
  readonly lost: number;
  /** The share of requests that succeeded, from 0 to 1. */
  readonly availability: number;
  /** The length of the longest full outage. */
  readonly longestOutageMillis: number;
  /** In order of time. */
  readonly outages: readonly Outage[];
  /** The number of short outages that were left out of `outages` to bound its length. */
  readonly outagesOmitted: number;
  readonly series: AvailabilitySeries;
  /** Set if requests can take time. */
  readonly latency?: LatencyReport;
  /** Set if the client has a rate. */
  readonly load?: LoadSeries;
}

/** What a client with a rate sent in consecutive intervals, starting at time 0. */
export interface LoadSeries {
  readonly intervalMillis: number;
  readonly requests: readonly number[];
  /** The requests and their retries. */
  readonly attempts: readonly number[];
  /** The longest time that a response of the interval took, even if its client had timed out. 0 in a real run. */
  readonly waitMillis: readonly number[];
  readonly timeoutMillis: number;
}

export interface LatencyReport {
  /** The requests that the client sent, with its retries. */
  readonly attempts: number;
  /** The mean time of the requests that succeeded, with their retries. */
  readonly meanMillis: number;
  /** By names such as `p99`. A failed request counts as slower than any other, and null means that it is one. */
  readonly percentileMillis: Readonly<Record<string, number | null>>;
  /** How long the client waits for a response. */
  readonly timeoutMillis: number;
}

/** A Service for a metrics scraper, or for one member of a StatefulSet, is down whenever its pod is replaced. */
export const serviceRoles = ['metrics', 'member'] as const;
export type ServiceRole = (typeof serviceRoles)[number];

export type ServiceReport = {
  /** `namespace/name`, followed by `:port` if the workload names a port. */
  readonly service: string;
  readonly role?: ServiceRole;
} & (
  | ({ readonly status: 'measured' } & Measurement)
  | {
      readonly status: 'never-answered' | 'not-tested';
      readonly reason: string;
      readonly diagnosis?: Diagnosis;
    }
);

/** The periods in which a workload without a Service had no working pod. */
export interface WorkloadReport extends Pick<Measurement, 'longestOutageMillis' | 'outages'> {
  /** As `objectLabel` names it. */
  readonly workload: string;
  readonly downMillis: number;
}

/** The numbers of a CronJob's Jobs. */
export interface CronJobReport {
  /** As `objectLabel` names it. */
  readonly cronJob: string;
  readonly started: number;
  readonly succeeded: number;
  readonly runningMax: number;
}

export interface ApplicationReport {
  /** What the clients of the `service` workload observed, if the scenario has one. */
  readonly services?: readonly ServiceReport[];
  /** What the `health` workload observed, if the scenario has one. */
  readonly workloads?: readonly WorkloadReport[];
  readonly cronJobs?: readonly CronJobReport[];
  /** The workloads that lost a ready pod, as `Kind namespace/name`. */
  readonly disrupted?: readonly string[];
  /** The workloads that had a running pod, as `Kind/namespace/name`. A generated name ends in `*`. */
  readonly ran?: readonly string[];
  /** The use of each resource, if a behaviour states any. */
  readonly resources?: readonly ResourceReport[];
  /** Set if the scenario has either workload. */
  readonly causes?: readonly Cause[];
}
