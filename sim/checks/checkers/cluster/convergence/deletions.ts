import { builtinResources } from '../../../../../src/api/meta/resources.ts';
import { isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { ApiObject, OwnerReference } from '../../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { PersistentVolume } from '../../../../../src/api/types/storage.ts';
import { namespaces, pods, serviceAccounts } from '../../../../../src/client/resources.ts';
import { mapOf } from '../../../../../src/api/formats/json.ts';
import { isKind } from '../../../../cluster/cluster-state.ts';
import { mayBeRejected } from './admission.ts';
import { trackingFinalizer } from '../../workloads/job-pods.ts';
import { isTerminating, protectsClaim } from '../../workloads/objects.ts';
import { discrepancy, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';

/** Deletions complete unless something legitimately holds them up, and no object outlives all its owners. */
export function* deletionDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  for (const object of state.all()) {
    if (isKind(object, namespaces)) yield* namespaceDiscrepancies(object, snapshot);
    else if (isTerminating(object)) yield* terminatingDiscrepancies(object, snapshot);
    const { ownerReferences = [] } = object.metadata;
    if (isTerminating(object) || ownerReferences.length === 0) continue;
    if (ownerReferences.every((owner) => isGone(owner, object, snapshot)))
      yield discrepancy(
        object,
        `has outlived its owner ${ownerReferences[0]!.kind} ${ownerReferences[0]!.name}`,
      );
  }
}

/** The garbage collector ignores a reference that it cannot resolve. */
function isGone(
  { uid, kind, apiVersion }: OwnerReference,
  { metadata }: ApiObject,
  { state }: Snapshot,
): boolean {
  const owner = state.byUid(uid);
  if (owner !== undefined)
    return isTerminating(owner) && owner.metadata.finalizers?.includes('foregroundDeletion') === true;
  const resource = builtinResources.find(
    (one) =>
      one.kind === kind && apiVersion === (one.group === '' ? one.version : `${one.group}/${one.version}`),
  );
  return resource !== undefined && (metadata.namespace !== undefined || !resource.namespaced);
}

function* terminatingDiscrepancies(object: ApiObject, snapshot: Snapshot): Iterable<Discrepancy> {
  const { finalizers = [], deletionGracePeriodSeconds = 0 } = object.metadata;
  const stale = finalizers.find((finalizer) => !isNeeded(finalizer, object, snapshot));
  if (stale !== undefined) yield discrepancy(object, `is still held by the finalizer ${stale}`);
  if (!isKind(object, pods) || deletionGracePeriodSeconds === 0) {
    if (finalizers.length === 0) yield discrepancy(object, 'is still terminating');
    return;
  }
  const { nodeName } = object.spec;
  const taints = snapshot.nodes.get(nodeName ?? '')?.spec.taints ?? [];
  const isOutOfService = taints.some(({ key }) => key === 'node.kubernetes.io/out-of-service');
  // Only its kubelet can confirm that a pod has stopped.
  if (nodeName !== undefined && !snapshot.isLive(nodeName) && !isOutOfService) return;
  const extraMillis =
    snapshot.state.containers(object.metadata.uid).length > 0 ? 1000 * deletionGracePeriodSeconds : 0;
  yield discrepancy(object, 'is still terminating', { extraMillis, isProgress: extraMillis > waitMillisMax });
}

/** A finalizer that no built-in controller removes is always needed. */
function isNeeded(finalizer: string, object: ApiObject, snapshot: Snapshot): boolean {
  const { uid, namespace } = object.metadata;
  switch (finalizer) {
    case 'orphan':
      return false;
    case 'foregroundDeletion':
      return snapshot
        .dependentsOf(object)
        .some(({ metadata }) =>
          metadata.ownerReferences?.some((owner) => owner.uid === uid && owner.blockOwnerDeletion === true),
        );
    case 'kubernetes.io/pvc-protection':
      return snapshot.podsIn(namespace).some((pod) => protectsClaim(pod, object));
    case 'kubernetes.io/pv-protection':
      return (object as PersistentVolume).status?.phase === 'Bound';
    case trackingFinalizer: {
      // jobs.ts checks the pods of a Job that still exists.
      const owners = object.metadata.ownerReferences ?? [];
      return (
        !isPodTerminal(object as Pod) || owners.some((owner) => snapshot.state.byUid(owner.uid) !== undefined)
      );
    }
    default:
      return true;
  }
}

function* namespaceDiscrepancies(namespace: ApiObject, snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  const { name, finalizers = [] } = namespace.metadata;
  if (!isTerminating(namespace)) {
    if (
      state.get(serviceAccounts, name, 'default') === undefined &&
      !mayBeRejected(name, 'ServiceAccount', snapshot)
    )
      yield discrepancy(namespace, 'has no default service account');
    return;
  }
  // An unavailable aggregated API blocks the deletion of every namespace.
  const apis = state.list({ group: 'apiregistration.k8s.io', kind: 'APIService' });
  if (apis.some((api) => mapOf(mapOf(api)['spec'])['service'] !== undefined)) return;
  // Pods are deleted before everything else.
  const ownPods = snapshot.podsIn(name);
  const contents =
    ownPods.length > 0 ? ownPods : [...state.all()].filter(({ metadata }) => metadata.namespace === name);
  const left = contents.find((object) => !isTerminating(object));
  if (left !== undefined)
    yield discrepancy(namespace, `is terminating but has not deleted ${left.kind} ${left.metadata.name}`);
  else if (contents.length + finalizers.length === 0)
    yield discrepancy(namespace, 'is empty but still terminating');
}
