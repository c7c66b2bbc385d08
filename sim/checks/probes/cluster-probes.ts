import { isNodeSuspect } from '../../../src/api/nodes/node-state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import * as resources from '../../../src/client/resources.ts';
import { controllerUser } from '../../cluster/api-request.ts';
import { isKind } from '../../cluster/cluster-state.ts';
import type { Observation } from '../../cluster/observations.ts';
import type { Probe } from './probe.ts';

type Change<T> = Extract<Observation, { readonly type: 'object-changed' }> & {
  readonly object: T;
  readonly previous?: T | undefined;
};

/** Returns a probe of the changes to objects of one kind, or of all kinds if `ref` is undefined. */
function changed<T extends ApiObject>(
  ref: ResourceRef<T> | undefined,
  name: string,
  about: string,
  matches: (change: Change<T>) => boolean,
): Probe {
  return {
    name,
    about,
    factTypes: ['object-changed'],
    begin: () => (observation) =>
      observation.type === 'object-changed' &&
      (ref === undefined || isKind(observation.object, ref)) &&
      matches(observation as Change<T>),
  };
}

/** Returns a probe of the changes after which `holds` is true for an object, and before which it was not. */
function became<T extends ApiObject>(
  ref: ResourceRef<T> | undefined,
  name: string,
  about: string,
  holds: (object: T) => boolean,
): Probe {
  return changed(
    ref,
    name,
    about,
    ({ object, previous }) => previous !== undefined && holds(object) && !holds(previous),
  );
}

function disrupted(reason: string, name: string, about: string): Probe {
  return became(resources.pods, name, about, (pod) => hasCondition(pod, 'reason', reason));
}

function hasCondition(
  { status }: { readonly status?: { readonly conditions?: readonly { type: string; reason?: string }[] } },
  field: 'type' | 'reason',
  value: string,
): boolean {
  return status?.conditions?.some((condition) => condition[field] === value) === true;
}

function isOwned({ metadata }: ApiObject): boolean {
  return (metadata.ownerReferences ?? []).length > 0;
}

function isDeleting({ metadata }: ApiObject, finalizer: string): boolean {
  return metadata.deletionTimestamp !== undefined && metadata.finalizers?.includes(finalizer) === true;
}

function isRestarted({ status }: Pod): boolean {
  return status?.containerStatuses?.some(({ restartCount }) => restartCount > 0) === true;
}

/** The probes that every sweep of clusters must hit. */
export const clusterProbes: readonly Probe[] = [
  disrupted('PreemptionByScheduler', 'pod-preempted', 'the scheduler preempted a pod'),
  disrupted('EvictionByEvictionAPI', 'pod-evicted', 'a pod was evicted through the eviction API'),
  disrupted(
    'DeletionByTaintManager',
    'pod-evicted-by-taint',
    'a pod was deleted because of a NoExecute taint',
  ),
  became(resources.pods, 'pod-unschedulable', 'no node could take a pod', (pod) =>
    hasCondition(pod, 'reason', 'Unschedulable'),
  ),
  became(resources.pods, 'container-restarted', 'a kubelet restarted a container', isRestarted),
  became(resources.pods, 'pod-adopted', 'a controller adopted a pod', isOwned),
  became(
    undefined,
    'dependent-orphaned',
    'an object lost its last owner reference',
    (each) => !isOwned(each),
  ),
  became(undefined, 'foreground-deletion', 'an object waited for the deletion of its dependents', (each) =>
    isDeleting(each, 'foregroundDeletion'),
  ),
  became(
    resources.persistentVolumeClaims,
    'claim-protected',
    'a claim was deleted while it was protected',
    (each) => isDeleting(each, 'kubernetes.io/pvc-protection'),
  ),
  changed(
    resources.persistentVolumeClaims,
    'claim-collected',
    'the garbage collector deleted a claim',
    ({ request }) =>
      request?.verb === 'delete' && request.user === controllerUser('generic-garbage-collector'),
  ),
  changed(
    resources.deployments,
    'rollout-interrupted',
    "a Deployment's spec changed during a rollout",
    ({ object, previous }) =>
      previous !== undefined &&
      previous.metadata.generation !== object.metadata.generation &&
      (previous.status?.updatedReplicas ?? 0) < (previous.status?.replicas ?? 0),
  ),
  changed(
    resources.statefulSets,
    'statefulset-rolled',
    'a StatefulSet completed a rollout',
    ({ object, previous }) =>
      (previous?.status?.currentRevision ?? object.status?.currentRevision) !==
      object.status?.currentRevision,
  ),
  became(
    resources.podDisruptionBudgets,
    'budget-exhausted',
    'an eviction used the last disruption that a budget allowed',
    ({ status }) => status?.disruptionsAllowed === 0 && Object.keys(status.disruptedPods ?? {}).length > 0,
  ),
  became(resources.jobs, 'job-completed', 'a Job completed', (job) => hasCondition(job, 'type', 'Complete')),
  became(resources.jobs, 'job-failed', 'a Job failed', (job) => hasCondition(job, 'type', 'Failed')),
  became(resources.nodes, 'node-suspected', 'a silent node became suspect', isNodeSuspect),
  became(resources.nodes, 'node-unreachable', 'a node was tainted as unreachable', ({ spec }) =>
    (spec?.taints ?? []).some(({ key }) => key === 'node.kubernetes.io/unreachable'),
  ),
  changed(
    resources.namespaces,
    'namespace-deleted',
    'a namespace was removed',
    ({ change }) => change === 'DELETED',
  ),
  changed(
    resources.leases,
    'lease-taken-over',
    'the scheduler or the controller manager got a new leader',
    ({ object, previous }) =>
      (object.spec?.leaseTransitions ?? 0) > (previous?.spec?.leaseTransitions ?? Infinity),
  ),
  changed(
    undefined,
    'write-after-timeout',
    'a write took effect after its sender had given up',
    ({ request }) => request?.outcome !== undefined && (request.outcome.status ?? 500) >= 500,
  ),
];
