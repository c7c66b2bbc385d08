/** Describes the problems that only an API object shows, because no component gets an error from them. */

import { humanDuration } from '../../api/formats/duration.ts';
import { storageClassOf } from '../../api/kinds/volumes.ts';
import { claimsOf, localPathProvisioner, selectedNodeAnnotation } from '../../api/storage/binding.ts';
import type { HorizontalPodAutoscaler } from '../../api/types/autoscaling.ts';
import type { Job } from '../../api/types/batch.ts';
import type { CoreEvent } from '../../api/types/core.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Service } from '../../api/types/service.ts';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../api/types/storage.ts';
import { compareStrings } from '../../base/order.ts';
import { keyOf } from '../../client/informer.ts';
import { notRunningReason, podStateOf, slowMillisMax, startProblemOf } from '../../console/pod-states.ts';
import { conditionOf } from '../../controllers/network/service-lb-decision.ts';
import { validateLocalClaim } from '../../controllers/storage/local-path-decision.ts';
import { transientMillisMax } from '../../platform/lasting-errors.ts';
import { printable, type Finding } from './finding.ts';

export interface ClusterObjects {
  readonly pods: readonly Pod[];
  readonly services: readonly Service[];
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volumes: readonly PersistentVolume[];
  readonly classes: readonly StorageClass[];
  readonly jobs: readonly Job[];
  readonly autoscalers: readonly HorizontalPodAutoscaler[];
  /** The events of the type Warning. */
  readonly warnings: readonly CoreEvent[];
  /** The nodes that are lost or suspect. The states and the events of their pods are outdated. */
  readonly silentNodes?: ReadonlySet<string>;
  /** The terminating objects of all kinds. */
  readonly terminating: readonly Pick<ApiObject, 'kind' | 'metadata'>[];
}

export class ObjectProblems {
  readonly #objects: ClusterObjects;
  readonly #nowMillis: number;
  readonly #claims: ReadonlyMap<string, PersistentVolumeClaim>;
  /** The last warning of each object, by its UID. */
  readonly #warnings: ReadonlyMap<string | undefined, CoreEvent>;

  constructor(objects: ClusterObjects, nowMillis: number) {
    this.#objects = objects;
    this.#nowMillis = nowMillis;
    this.#claims = new Map(objects.claims.map((claim) => [keyOf(claim), claim]));
    const timeOf = (event: CoreEvent): string => event.lastTimestamp ?? event.metadata.creationTimestamp;
    const warnings = objects.warnings.toSorted((a, b) => compareStrings(timeOf(a), timeOf(b)));
    this.#warnings = new Map(warnings.map((event) => [event.involvedObject.uid, event]));
  }

  list(): readonly Finding[] {
    const { services, claims, volumes, jobs, autoscalers, pods, terminating } = this.#objects;
    // The problem of the node is their cause.
    const unknown = new Set(
      pods.filter((pod) => this.#isOnSilentNode(pod)).map(({ metadata }) => metadata.uid),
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
        .map((pod) => findingFor('Pod', pod, startProblemOf(pod, this.#warningOf(pod), this.#nowMillis))),
    ].filter((finding) => finding !== undefined);
  }

  /** Returns why a pod is unscheduled or failing. The scheduler reports nothing while it waits for a volume. */
  reasonOf(pod: Pod): string {
    if (this.#isOnSilentNode(pod)) return `its node ${pod.spec.nodeName} does not respond`;
    for (const name of podStateOf(pod) === 'waiting' ? claimsOf(pod) : []) {
      const claim = this.#claims.get(`${pod.metadata.namespace}/${name}`);
      const cause = claim?.status?.phase === 'Pending' ? this.#pendingCause(claim) : undefined;
      if (cause !== undefined) return printable(`its claim ${name} is pending: ${cause}`);
    }
    return notRunningReason(pod);
  }

  #isOnSilentNode({ spec }: Pod): boolean {
    return this.#objects.silentNodes?.has(spec.nodeName ?? '') === true;
  }

  #loadBalancerProblem(service: Service): string | undefined {
    const { type, loadBalancerClass } = service.spec;
    if (type !== 'LoadBalancer' || (service.status?.loadBalancer?.ingress ?? []).length > 0) return undefined;
    const reported = conditionOf(service)?.message ?? this.#warningOf(service)?.message;
    if (reported === undefined && this.#isNew(service)) return undefined;
    const controller = loadBalancerClass === undefined ? 'controller' : `controller of ${loadBalancerClass}`;
    return `its load balancer is pending: ${reported ?? `no ${controller} has given it an address`}`;
  }

  #claimProblem(claim: PersistentVolumeClaim): string | undefined {
    const { spec, status } = claim;
    if (status?.phase === 'Lost') return `it has lost its volume ${spec.volumeName}`;
    if (status?.phase === 'Bound') {
      const warning = this.#warningOf(claim);
      const isResizing = spec.resources?.requests?.['storage'] !== status.capacity?.['storage'];
      return isResizing && warning?.reason === 'VolumeResizeFailed' ? warning.message : undefined;
    }
    const cause = this.#pendingCause(claim);
    return cause && `it is pending: ${cause}`;
  }

  /** Returns undefined for a claim that only waits for its first pod. Events expire, so they are not the only source. */
  #pendingCause(claim: PersistentVolumeClaim): string | undefined {
    const warning = this.#warningOf(claim)?.message;
    const waiting = (cause: string): string | undefined =>
      warning ?? (this.#isNew(claim) ? undefined : cause);
    const { volumeName = '' } = claim.spec;
    if (volumeName !== '') return waiting(`its volume ${volumeName} is missing or does not match`);
    const className = storageClassOf(claim);
    if (className === '') return waiting('it has no StorageClass, and no volume matches');
    const storageClass = this.#objects.classes.find(({ metadata }) => metadata.name === className);
    if (storageClass === undefined)
      return `the StorageClass ${className} does not exist, and no volume matches`;
    const { provisioner, volumeBindingMode } = storageClass;
    const invalid =
      provisioner === localPathProvisioner ? validateLocalClaim(claim, storageClass) : undefined;
    if (invalid !== undefined) return invalid;
    const hasNode = claim.metadata.annotations?.[selectedNodeAnnotation] !== undefined;
    if (volumeBindingMode === 'WaitForFirstConsumer' && !hasNode) return warning;
    return waiting(`no volume matches, and the provisioner ${provisioner} has created none`);
  }

  #volumeProblem(volume: PersistentVolume): string | undefined {
    const warning = this.#warningOf(volume)?.message;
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

  #warningOf({ metadata }: ApiObject): CoreEvent | undefined {
    return this.#warnings.get(metadata.uid);
  }

  #isNew({ metadata }: ApiObject): boolean {
    return this.#nowMillis - Date.parse(metadata.creationTimestamp) < transientMillisMax;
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
