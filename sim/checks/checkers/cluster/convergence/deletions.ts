import { listOf, mapOf, textOf } from '../../../../../src/api/formats/json.ts';
import { apiVersionOf } from '../../../../../src/api/meta/resource.ts';
import { builtinResources } from '../../../../../src/api/meta/resources.ts';
import type { Namespace } from '../../../../../src/api/types/core.ts';
import type { ApiObject, OwnerReference } from '../../../../../src/api/types/meta.ts';
import { keyOf } from '../../../../../src/client/informer.ts';
import { configMaps, namespaces, pods, serviceAccounts } from '../../../../../src/client/resources.ts';
import { isKind } from '../../../../cluster/cluster-state.ts';
import { defineGoal } from '../../../rules/goal.ts';
import { hasFinalizer, isTerminating, ownerOf } from '../../workloads/objects.ts';
import { mayBeRejected } from './admission.ts';
import { discrepancy, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';

/** The garbage collector and the quota controller discover resources at this interval. */
export const discoveryMillis = 30_000;
export const definitions = { group: 'apiextensions.k8s.io', kind: 'CustomResourceDefinition' };
const apiServices = { group: 'apiregistration.k8s.io', kind: 'APIService' };

export const deletionRules = [
  defineGoal({
    name: 'deletions-complete',
    requires: 'A deletion completes unless something holds it up, and no object keeps an owner that is gone.',
    of: ['garbage-collector-controller'],
    appliesTo: (one) => isTerminating(one) || one.metadata.ownerReferences !== undefined,
    isPublic: true,
    waitMillis: () => discoveryMillis,
    *find(snapshot) {
      for (const object of snapshot.state.all()) {
        const lost = object.metadata.ownerReferences?.find((owner) => isGone(owner, object, snapshot));
        if (!isTerminating(object) && lost)
          yield discrepancy(object, `has outlived its owner ${lost.kind} ${lost.name}`);
        if (isTerminating(object) && object.kind !== 'Namespace')
          yield* terminatingDiscrepancies(object, snapshot);
      }
    },
  }),
  defineGoal({
    name: 'namespaces-converge',
    requires: 'A namespace has a default service account, and once deleted is emptied and finalized.',
    of: ['namespace-controller'],
    appliesTo: ({ kind }) => kind === 'Namespace',
    isPublic: true,
    find: (snapshot) =>
      snapshot.state.list(namespaces).flatMap((one) => [...namespaceDiscrepancies(one, snapshot)]),
  }),
  defineGoal({
    name: 'root-ca-published',
    requires: 'Each namespace has the ConfigMap kube-root-ca.crt with the CA.',
    of: ['root-ca-certificate-publisher-controller'],
    appliesTo: ({ kind }) => kind === 'Namespace',
    *find(snapshot) {
      for (const one of snapshot.state.list(namespaces)) {
        const ca = snapshot.state.get(configMaps, keyOf(one), 'kube-root-ca.crt')?.data?.['ca.crt'];
        if (
          (!ca || ca !== (snapshot.model.rootCa ?? ca)) &&
          !mayBeRejected(keyOf(one), 'ConfigMap', snapshot)
        )
          yield discrepancy(one, 'has no ConfigMap kube-root-ca.crt with the CA');
      }
    },
  }),
];

/** The garbage collector ignores a reference that it cannot resolve. */
function isGone(reference: OwnerReference, dependent: ApiObject, { state }: Snapshot): boolean {
  const owner = ownerOf(dependent, reference, state);
  if (owner !== undefined) return isTerminating(owner) && hasFinalizer(owner, 'foregroundDeletion');
  const { kind, apiVersion } = reference;
  const builtin = builtinResources.find((one) => one.kind === kind && apiVersionOf(one) === apiVersion);
  if (dependent.metadata.namespace === undefined) return builtin?.namespaced === false;
  const defines = (one: ApiObject) =>
    definedBy(one).kind === kind && apiVersion.startsWith(`${definedBy(one).group}/`);
  return builtin !== undefined || state.list(definitions).some(defines);
}

export function definedBy(definition: ApiObject) {
  const { group, names } = mapOf(mapOf(definition)['spec']);
  return {
    group: textOf(group),
    kind: textOf(mapOf(names)['kind']),
    resource: textOf(mapOf(names)['plural']),
  };
}

function* terminatingDiscrepancies(object: ApiObject, snapshot: Snapshot): Iterable<Discrepancy> {
  const { finalizers = [], deletionGracePeriodSeconds = 0 } = object.metadata;
  const stale = finalizers.find((finalizer) => !isNeeded(finalizer, object, snapshot));
  if (stale !== undefined) yield discrepancy(object, `is still held by the finalizer ${stale}`);
  if (!isKind(object, pods) || deletionGracePeriodSeconds === 0) {
    if (finalizers.length === 0) yield discrepancy(object, 'is still terminating');
    return;
  }
  // Only its kubelet can confirm that a pod has stopped.
  if (!snapshot.isLive(object.spec.nodeName)) return;
  const extraMillis =
    snapshot.state.containers(object.metadata.uid).length > 0 ? 1000 * deletionGracePeriodSeconds : 0;
  yield discrepancy(object, 'is still terminating', { extraMillis, isProgress: extraMillis > waitMillisMax });
}

/** The finalizers of other controllers have their own goals. */
function isNeeded(finalizer: string, object: ApiObject, snapshot: Snapshot): boolean {
  if (finalizer !== 'foregroundDeletion') return finalizer !== 'orphan';
  const references = snapshot.dependentsOf(object).flatMap(({ metadata }) => metadata.ownerReferences ?? []);
  return references.some((one) => one.uid === object.metadata.uid && one.blockOwnerDeletion === true);
}

function* namespaceDiscrepancies(namespace: Namespace, snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  const { name, uid } = namespace.metadata;
  if (!isTerminating(namespace)) {
    if (
      state.get(serviceAccounts, name, 'default') === undefined &&
      !mayBeRejected(name, 'ServiceAccount', snapshot)
    )
      yield discrepancy(namespace, 'has no default service account');
    return;
  }
  if (!namespace.spec?.finalizers?.includes('kubernetes')) return;
  // Pods are deleted before everything else.
  const ownPods = snapshot.podsIn(name);
  const contents =
    ownPods.length > 0 ? ownPods : [...state.all()].filter(({ metadata }) => metadata.namespace === name);
  const left = contents.find((object) => !isTerminating(object));
  if (left !== undefined)
    yield discrepancy(namespace, `is terminating but has not deleted ${left.kind} ${left.metadata.name}`);
  else if (contents.length === 0) {
    const isBlocked = state.list(apiServices).some(isUnavailable);
    if (!state.exemptions.grant('exempt-unavailable-api', uid, isBlocked))
      yield discrepancy(namespace, 'is empty but still terminating');
  } else if (
    !listOf(mapOf(namespace.status)['conditions']).some(
      (one) => mapOf(one)['reason'] === 'SomeResourcesRemain',
    )
  )
    yield discrepancy(namespace, 'does not report its remaining content');
}

/** An aggregated API that is unavailable may have objects in any namespace. */
function isUnavailable(apiService: ApiObject): boolean {
  const { spec, status } = mapOf(apiService);
  const conditions = listOf(mapOf(status)['conditions']).map(mapOf);
  const available = conditions.find(({ type }) => type === 'Available');
  return mapOf(spec)['service'] !== undefined && available?.['status'] !== 'True';
}
