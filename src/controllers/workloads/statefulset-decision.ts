import { scaleIntOrPercent } from '../../api/formats/int-or-percent.ts';
import type { OwnerReference } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { StatefulSet, StatefulSetStatus } from '../../api/types/apps.ts';
import {
  isPodActive,
  isPodReady,
  isPodTerminal,
  isPodTerminating,
  millisUntilAvailable,
} from '../../api/pods/state.ts';
import { controllerReference } from '../ownership.ts';
import { burstReplicas } from './replicaset-decision.ts';
import { revisionLabel } from './template-hash.ts';

/**
 * Decides which pods of a StatefulSet to create and delete, in order or in parallel
 * (stateful_set_control.go).
 */

/** Returns a pod's ordinal, such as 3 for `web-3`, or undefined if its name does not belong to the set. */
export function ordinalOf(
  { metadata: { name: setName } }: StatefulSet,
  { metadata: { name } }: Pod,
): number | undefined {
  if (!name.startsWith(`${setName}-`)) return undefined;
  const digits = name.slice(setName.length + 1);
  return /^(0|[1-9]\d*)$/.test(digits) ? Number(digits) : undefined;
}

/**
 * Reports whether the ordinal is below the rolling update's partition, so that its pod keeps the old
 * template.
 */
export function keepsOldTemplate(set: StatefulSet, ordinal: number): boolean {
  return set.spec.updateStrategy?.type !== 'OnDelete' && ordinal < firstUpdatedOrdinalOf(set);
}

function firstUpdatedOrdinalOf({ spec }: StatefulSet): number {
  const { rollingUpdate } = spec.updateStrategy ?? {};
  return (spec.ordinals?.start ?? 0) + (rollingUpdate?.partition ?? 0);
}

/**
 * Returns the owners of a pod's claims under the retention policy: a scaled-down pod, the set, or none
 * (KEP-1847).
 */
export function claimOwners(set: StatefulSet, pod?: Pod): readonly OwnerReference[] {
  const { replicas = 1, ordinals, persistentVolumeClaimRetentionPolicy: policy } = set.spec;
  if (pod !== undefined && policy?.whenScaled === 'Delete') {
    const offset = ordinalOf(set, pod)! - (ordinals?.start ?? 0);
    if (offset < 0 || offset >= replicas) return [controllerReference(pod)];
  }
  return policy?.whenDeleted === 'Delete' ? [controllerReference(set)] : [];
}

export interface Steps {
  readonly create: readonly number[];
  readonly remove: readonly Pod[];
}

/**
 * Returns the pods to create and delete now. `updateRevision` names the latest revision, and `nowMillis` is
 * wall time.
 */
export function nextSteps(
  set: StatefulSet,
  pods: readonly Pod[],
  updateRevision: string,
  nowMillis: number,
): Steps {
  const { spec } = set;
  const first = spec.ordinals?.start ?? 0;
  const last = first + (spec.replicas ?? 1) - 1;
  const isOrdered = spec.podManagementPolicy !== 'Parallel';
  const isHealthy = (pod: Pod): boolean => !isPodTerminating(pod) && isAvailable(set, pod, nowMillis);
  const byOrdinal = new Map(pods.map((pod) => [ordinalOf(set, pod)!, pod]));
  const create: number[] = [];
  const remove: Pod[] = [];
  for (let ordinal = first; ordinal <= last; ordinal++) {
    const pod = byOrdinal.get(ordinal);
    if (pod === undefined) create.push(ordinal);
    else if (isPodTerminal(pod) && !isPodTerminating(pod)) remove.push(pod);
    if (create.length === burstReplicas.value) return { create, remove };
    // With OrderedReady, later pods must wait for this one.
    if (isOrdered && (pod === undefined || !isHealthy(pod))) return { create, remove };
  }
  const condemned = [...byOrdinal]
    .filter(([ordinal]) => ordinal < first || ordinal > last)
    .toSorted(([a], [b]) => b - a);
  const lowestUnhealthy = condemned.findLast(([, pod]) => !isHealthy(pod))?.[1];
  for (const [, pod] of condemned) {
    // With OrderedReady, an unhealthy pod is deleted only when all pods with lower ordinals are healthy.
    const mustWait = isOrdered && !isHealthy(pod) && pod !== lowestUnhealthy;
    if (!isPodTerminating(pod) && !mustWait) remove.push(pod);
    if (isOrdered) return { create, remove };
  }
  if (spec.updateStrategy?.type === 'OnDelete') return { create, remove };
  // As in Kubernetes, the limit and its percentage refer to the pods from the partition on.
  const { maxUnavailable = 1 } = spec.updateStrategy?.rollingUpdate ?? {};
  const count = Math.max(0, last + 1 - firstUpdatedOrdinalOf(set));
  const updatable = [...byOrdinal]
    .filter(([ordinal]) => !keepsOldTemplate(set, ordinal) && ordinal <= last)
    .toSorted(([a], [b]) => b - a)
    .map(([, pod]) => pod);
  const healthy = updatable.filter(isHealthy);
  const unavailableMax = Math.max(1, scaleIntOrPercent(maxUnavailable, count, Math.floor));
  const isOld = (pod: Pod): boolean => pod.metadata.labels?.[revisionLabel] !== updateRevision;
  // An unavailable old pod can be replaced without reducing availability.
  remove.push(...updatable.filter((pod) => isOld(pod) && isPodActive(pod) && !isHealthy(pod)));
  remove.push(...healthy.filter(isOld).slice(0, Math.max(0, unavailableMax - (count - healthy.length))));
  return { create, remove };
}

function isAvailable({ spec }: StatefulSet, pod: Pod, nowMillis: number): boolean {
  return (
    pod.status?.phase === 'Running' && millisUntilAvailable(pod, spec.minReadySeconds ?? 0, nowMillis) === 0
  );
}

/** Returns the set's status. `currentRevision` is the revision that pods had before the update. */
export function calculateStatus(
  set: StatefulSet,
  pods: readonly Pod[],
  {
    currentRevision,
    updateRevision,
    collisionCount,
  }: { currentRevision: string; updateRevision: string; collisionCount: number },
  nowMillis: number,
): StatefulSetStatus {
  const { generation } = set.metadata;
  const countOf = (counts: (pod: Pod) => boolean): number => pods.filter(counts).length;
  const isOf = (revision: string) => (pod: Pod) =>
    !isPodTerminating(pod) && pod.metadata.labels?.[revisionLabel] === revision;
  const replicas = pods.length;
  const readyReplicas = countOf((pod) => pod.status?.phase === 'Running' && isPodReady(pod));
  const updatedReplicas = countOf(isOf(updateRevision));
  // Once all pods are updated, the update revision becomes the current one.
  const isComplete =
    updatedReplicas === replicas && readyReplicas === replicas && replicas === (set.spec.replicas ?? 1);
  return {
    ...(generation === undefined ? {} : { observedGeneration: generation }),
    replicas,
    readyReplicas,
    availableReplicas: countOf((pod) => isAvailable(set, pod, nowMillis)),
    currentReplicas: isComplete ? updatedReplicas : countOf(isOf(currentRevision)),
    updatedReplicas,
    currentRevision: isComplete ? updateRevision : currentRevision,
    updateRevision,
    collisionCount,
  };
}
