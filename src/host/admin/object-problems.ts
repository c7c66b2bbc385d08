/** Describes the problems that only an API object shows, because no component gets an error from them. */

import { humanDuration } from '../../api/formats/duration.ts';
import type { HorizontalPodAutoscaler } from '../../api/types/autoscaling.ts';
import type { Job } from '../../api/types/batch.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../api/types/storage.ts';
import { compareStrings } from '../../base/order.ts';
import type { Causes } from '../../diagnosis/causes.ts';
import { slowMillisMax } from '../../diagnosis/pod-states.ts';
import { conditionOf } from '../../controllers/network/service-lb-decision.ts';
import { printable, type Finding } from './finding.ts';

export interface ClusterObjects {
  readonly pods: readonly Pod[];
  readonly services: readonly Service[];
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volumes: readonly PersistentVolume[];
  readonly jobs: readonly Job[];
  readonly autoscalers: readonly HorizontalPodAutoscaler[];
  /** The terminating objects of all kinds. */
  readonly terminating: readonly Pick<ApiObject, 'kind' | 'metadata'>[];
}

export class ObjectProblems {
  readonly #objects: ClusterObjects;
  readonly #causes: Causes;
  readonly #nowMillis: number;

  constructor(objects: ClusterObjects, causes: Causes, nowMillis: number) {
    this.#objects = objects;
    this.#causes = causes;
    this.#nowMillis = nowMillis;
  }

  list(): readonly Finding[] {
    const { services, claims, volumes, jobs, autoscalers, pods, terminating } = this.#objects;
    // The problem of the node is their cause.
    const unknown = new Set(
      pods.filter((pod) => this.#causes.isOnSilentNode(pod)).map(({ metadata }) => metadata.uid),
    );
    return [
      ...services.map((service) => findingFor('Service', service, this.#loadBalancerProblem(service))),
      ...claims.map((claim) => findingFor('PersistentVolumeClaim', claim, this.#claimProblem(claim))),
      ...volumes.map((volume) => findingFor('PersistentVolume', volume, this.#volumeProblem(volume))),
      ...latestJobs(jobs).map((job) => findingFor('Job', job, jobProblem(job))),
      ...autoscalers.map((each) => findingFor('HorizontalPodAutoscaler', each, autoscalerProblem(each))),
      ...terminating
        .filter(({ metadata }) => !unknown.has(metadata.uid))
        .map((object) => findingFor(object.kind, object, this.#deletionProblem(object))),
      ...pods
        .filter(({ metadata }) => !unknown.has(metadata.uid))
        .map((pod) => findingFor('Pod', pod, this.#causes.ofSlowStart(pod))),
    ].filter((finding) => finding !== undefined);
  }

  #loadBalancerProblem(service: Service): string | undefined {
    const { type, loadBalancerClass } = service.spec;
    if (type !== 'LoadBalancer' || (service.status?.loadBalancer?.ingress ?? []).length > 0) return undefined;
    const reported = conditionOf(service)?.message ?? this.#causes.warningOf(service)?.message;
    if (reported === undefined && this.#causes.isNew(service)) return undefined;
    const controller = loadBalancerClass === undefined ? 'controller' : `controller of ${loadBalancerClass}`;
    return `its load balancer is pending: ${reported ?? `no ${controller} has given it an address`}`;
  }

  #claimProblem(claim: PersistentVolumeClaim): string | undefined {
    const { spec, status } = claim;
    if (status?.phase === 'Lost') return `it has lost its volume ${spec.volumeName}`;
    if (status?.phase === 'Bound') {
      const warning = this.#causes.warningOf(claim);
      const isResizing = spec.resources?.requests?.['storage'] !== status.capacity?.['storage'];
      return isResizing && warning?.reason === 'VolumeResizeFailed' ? warning.message : undefined;
    }
    const cause = this.#causes.ofPendingClaim(claim);
    return cause && `it is pending: ${cause}`;
  }

  #volumeProblem(volume: PersistentVolume): string | undefined {
    const warning = this.#causes.warningOf(volume)?.message;
    const { phase, message = warning } = volume.status ?? {};
    const hasFailed = phase === 'Failed' || (phase === 'Released' && warning !== undefined);
    return hasFailed ? `it cannot be reclaimed: ${message ?? phase}` : undefined;
  }

  #deletionProblem({ kind, metadata }: Pick<ApiObject, 'kind' | 'metadata'>): string | undefined {
    const { deletionTimestamp = '', finalizers = [] } = metadata;
    const overdueMillis = this.#nowMillis - Date.parse(deletionTimestamp);
    if (overdueMillis < slowMillisMax) return undefined;
    const other = kind === 'Namespace' ? 'its objects' : kind === 'Pod' ? 'its node' : 'its controller';
    const awaited = finalizers.length > 0 ? `the finalizers ${finalizers.join(', ')}` : other;
    return `its deletion has waited ${humanDuration(overdueMillis)} for ${awaited}`;
  }
}

/** A CronJob retains a failed Job after later ones have succeeded. */
function latestJobs(jobs: readonly Job[]): readonly Job[] {
  const seriesOf = ({ metadata }: Job): string =>
    (metadata.ownerReferences?.find(({ kind }) => kind === 'CronJob') ?? metadata).uid;
  const sorted = jobs.toSorted((a, b) =>
    compareStrings(a.metadata.creationTimestamp, b.metadata.creationTimestamp),
  );
  return [...new Map(sorted.map((job) => [seriesOf(job), job])).values()];
}

function jobProblem(job: Job): string | undefined {
  const failed = job.status?.conditions?.find(({ type, status }) => type === 'Failed' && status === 'True');
  return failed && `it has failed: ${failed.message ?? failed.reason}`;
}

/** An autoscaler is disabled on purpose while its target has no replicas. */
function autoscalerProblem(autoscaler: HorizontalPodAutoscaler): string | undefined {
  const failed = autoscaler.status?.conditions?.find(
    ({ type, status, reason }) =>
      ['AbleToScale', 'ScalingActive'].includes(type) && status === 'False' && reason !== 'ScalingDisabled',
  );
  return failed && `it cannot scale: ${failed.message ?? failed.reason}`;
}

function findingFor(
  kind: string,
  { metadata: { name, namespace } }: Pick<ApiObject, 'metadata'>,
  problem: string | undefined,
): Finding | undefined {
  if (problem === undefined) return undefined;
  const [key, flag] = namespace === undefined ? [name, ''] : [`${namespace}/${name}`, ` -n ${namespace}`];
  return {
    what: kind,
    verdict: 'lacking',
    found: printable(`${key}: ${problem}`),
    remedy: printable(
      `remove that cause; \`kubectl describe ${kind.toLowerCase()} ${name}${flag}\` has the details`,
    ),
  };
}
