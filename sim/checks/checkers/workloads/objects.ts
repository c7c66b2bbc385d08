/** Reads fields of API objects, independently of the controllers that the checkers check. */

import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import { isPodTerminal } from '../../../../src/api/pods/state.ts';
import type {
  ControllerRevision,
  Deployment,
  IntOrPercent,
  ReplicaSet,
  RevisionedOwner,
} from '../../../../src/api/types/apps.ts';
import type { ApiObject, LabelSelector, OwnerReference } from '../../../../src/api/types/meta.ts';
import type { Pod, PodTemplateSpec } from '../../../../src/api/types/pod.ts';
import { compareStrings } from '../../../../src/base/order.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import type { ObjectHistory, Track } from '../../../cluster/object-history.ts';

export const revisionLabel = 'controller-revision-hash';

export function controllerRefOf({ metadata }: ApiObject): OwnerReference | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

export function controllerUidOf(object: ApiObject): string | undefined {
  return controllerRefOf(object)?.uid;
}

export function isTerminating({ metadata }: ApiObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

export function isStopping(pod: Pod): boolean {
  return isTerminating(pod) && !isPodTerminal(pod);
}

export function hasFinalizer({ metadata }: ApiObject, finalizer: string): boolean {
  return metadata.finalizers?.includes(finalizer) === true;
}

export function isSameObject(a: ApiObject, b: ApiObject): boolean {
  return a.metadata.uid === b.metadata.uid;
}

export function replicasOf({ spec }: { readonly spec: { readonly replicas?: number } }): number {
  return spec.replicas ?? 1;
}

export function selectorOf(owner: ApiObject): LabelSelector {
  const selector = mapOf(mapOf(mapOf(owner)['spec'])['selector']);
  return (owner.kind === 'ReplicationController' ? { matchLabels: selector } : selector) as LabelSelector;
}

/** Resolves a count or a percentage of `total`. */
export function resolveCount(value: IntOrPercent, total: number, round: 'up' | 'down'): number {
  if (typeof value === 'number') return value;
  const share = (Number(value.replace('%', '')) * total) / 100;
  return round === 'up' ? Math.ceil(share) : Math.floor(share);
}

export function sumOf<T>(items: readonly T[], count: (item: T) => number): number {
  return items.reduce((sum, item) => sum + count(item), 0);
}

/** Compares templates, ignoring the label that a Deployment adds to those of its ReplicaSets. */
export function isSameTemplate(a: PodTemplateSpec | undefined, b: PodTemplateSpec | undefined): boolean {
  const withoutHash = (template: PodTemplateSpec | undefined): unknown => ({
    spec: template?.spec,
    metadata: { ...template?.metadata, labels: { ...template?.metadata?.labels, 'pod-template-hash': '' } },
  });
  return equalJson(withoutHash(a), withoutHash(b));
}

/** Returns the ReplicaSet of the Deployment's template. If several have that template, the oldest is current. */
export function currentReplicaSet({ spec }: Deployment, sets: readonly ReplicaSet[]): ReplicaSet | undefined {
  const ageOf = ({ metadata }: ReplicaSet): string => `${metadata.creationTimestamp} ${metadata.name}`;
  return sets
    .filter((set) => isSameTemplate(set.spec.template, spec.template))
    .toSorted((a, b) => compareStrings(ageOf(a), ageOf(b)))[0];
}

export function revisionOf({ metadata }: Deployment | ReplicaSet): number {
  return Number(metadata.annotations?.['deployment.kubernetes.io/revision']) || 0;
}

/** The pod's label is the revision's name for a StatefulSet, and its last part for a DaemonSet. */
export function hasRevision({ metadata }: Pod, name: string | undefined): boolean {
  return `-${name}`.endsWith(`-${metadata.labels?.[revisionLabel] ?? ' '}`);
}

export function usesRevision(
  { status }: RevisionedOwner,
  pods: readonly Pod[],
  revision: ApiObject,
): boolean {
  const { name } = revision.metadata;
  return mapOf(status)['currentRevision'] === name || pods.some((pod) => hasRevision(pod, name));
}

export function templateOfRevision({ data }: ControllerRevision): PodTemplateSpec {
  return mapOf(mapOf(data)['spec'])['template'] as PodTemplateSpec;
}

/**
 * Reports whether a pod of a StatefulSet or DaemonSet has the owner's current template. Returns undefined if
 * the ControllerRevision that the pod names is unknown.
 */
export function isUpdated(history: ObjectHistory, owner: RevisionedOwner, pod: Pod): boolean | undefined {
  for (const [first] of history.ownedBy(owner.metadata.uid)) {
    const { object } = first!;
    if (object.kind === 'ControllerRevision' && hasRevision(pod, object.metadata.name))
      return isSameTemplate(templateOfRevision(object as ControllerRevision), owner.spec.template);
  }
  return undefined;
}

/** Returns the versions that were current at or after a time, oldest first. Undefined means that it did not exist. */
export function versionsSince<T extends ApiObject>(
  track: Track<T>,
  millis: number,
): readonly (T | undefined)[] {
  const first = track.findLastIndex(({ atMillis }) => atMillis < millis);
  const versions = track
    .slice(Math.max(0, first))
    .map(({ object, isRemoval }) => (isRemoval ? undefined : object));
  return first < 0 ? [undefined, ...versions] : versions;
}

/** Returns the object that a dependent's reference names, if it exists and the reference is valid. */
export function ownerOf(
  dependent: ApiObject,
  { uid, kind, name }: OwnerReference,
  state: ClusterState,
): ApiObject | undefined {
  const owner = state.byUid(uid);
  if (owner?.kind !== kind || owner.metadata.name !== name) return undefined;
  const { namespace = dependent.metadata.namespace } = owner.metadata;
  return namespace === dependent.metadata.namespace ? owner : undefined;
}

/** Reports whether the finalizer has ever held up the object's deletion. */
export function hasWaitedFor(finalizer: string, { metadata }: ApiObject, { history }: ClusterState): boolean {
  return history
    .track(metadata.uid)!
    .some(({ object }) => isTerminating(object) && hasFinalizer(object, finalizer));
}

/** Returns the controllers that an object has had. It may have been released while a request was in flight. */
export function controllerUidsOf(history: ObjectHistory, { metadata }: ApiObject): readonly string[] {
  return [...new Set(history.track(metadata.uid)?.flatMap(({ object }) => controllerUidOf(object) ?? []))];
}

/** Reports whether a claim has the name of one of the pod's ephemeral volumes. */
function isEphemeralClaim({ metadata, spec }: Pod, claim: ApiObject): boolean {
  return (spec.volumes ?? []).some(
    ({ name, ephemeral }) => ephemeral !== undefined && claim.metadata.name === `${metadata.name}-${name}`,
  );
}

/** Reports whether the pod may not use the claim for its ephemeral volume, because it does not control it. */
export function isForeignClaim(pod: Pod, claim: ApiObject): boolean {
  return isEphemeralClaim(pod, claim) && controllerUidOf(claim) !== pod.metadata.uid;
}

/** Reports whether a pod of the claim's namespace may keep the claim from being deleted. */
export function protectsClaim(pod: Pod, claim: ApiObject): boolean {
  if (pod.spec.nodeName === undefined) return false;
  if (isEphemeralClaim(pod, claim))
    return !isForeignClaim(pod, claim) && pod.metadata.deletionGracePeriodSeconds !== 0;
  return (pod.spec.volumes ?? []).some(
    (one) => mapOf(one['persistentVolumeClaim'])['claimName'] === claim.metadata.name,
  );
}
