import { defineLimit } from '../../base/limits.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ReplicationController } from '../../api/types/core.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ReplicaSet, ReplicaSetStatus } from '../../api/types/apps.ts';
import { equalItems } from '../../base/lists.ts';
import { selectsLabels } from '../ownership.ts';
import { originalUidOf } from '../../api/pods/extra-pods.ts';
import { isPodReady, millisUntilAvailable } from '../../api/pods/state.ts';
import { byDeletionOrder } from './deletion-order.ts';

/** Maximum number of pods created or deleted by one decision. */
export const burstReplicas = defineLimit('controllers.replica-burst-pods', 500, [1, 3]);

/** ReplicationControllers are handled like ReplicaSets. */
export type ReplicaOwner = ReplicaSet | ReplicationController;

export interface Scaling {
  readonly createCount: number;
  readonly deletions: readonly Pod[];
}

/** What decides between pods beyond their own state. */
interface DeletionHints {
  readonly isLost?: (pod: Pod) => boolean;
  /** Returns the node of each active pod of the other ReplicaSets of the same Deployment. */
  readonly findRelatedNodes?: () => readonly (string | undefined)[];
}

/**
 * Returns the creations or deletions that bring the active pods to the desired count. `nowMillis` is wall
 * time.
 */
export function scale(
  owner: ReplicaOwner,
  pods: readonly Pod[],
  nowMillis: number,
  hints: DeletionHints = {},
): Scaling {
  if (owner.metadata.deletionTimestamp !== undefined) return { createCount: 0, deletions: [] };
  const desiredReplicas = owner.spec.replicas ?? 1;
  if (pods.length <= desiredReplicas)
    return { createCount: Math.min(desiredReplicas - pods.length, burstReplicas.value), deletions: [] };
  const ranked = pods.toSorted(byDeletionRank(owner, pods, nowMillis, hints));
  return {
    createCount: 0,
    deletions: ranked.slice(0, Math.min(pods.length - desiredReplicas, burstReplicas.value)),
  };
}

/** Returns a comparator that sorts pods by deletion preference, with the criteria of ActivePodsWithRanks. */
function byDeletionRank(
  { spec: { minReadySeconds = 0 } }: ReplicaOwner,
  pods: readonly Pod[],
  nowMillis: number,
  { isLost, findRelatedNodes }: DeletionHints,
): (a: Pod, b: Pod) => number {
  const podsPerNode = new Map<string, number>();
  for (const node of [...pods.map(({ spec }) => spec.nodeName), ...(findRelatedNodes?.() ?? [])])
    if (node !== undefined) podsPerNode.set(node, (podsPerNode.get(node) ?? 0) + 1);
  const ranks: readonly ((pod: Pod) => number)[] = [
    // A Deployment expects the unavailable pods to go first. Kubernetes lacks this rank, and can exceed maxUnavailable.
    (pod) => (minReadySeconds > 0 && millisUntilAvailable(pod, minReadySeconds, nowMillis) === 0 ? 1 : 0),
    deletionCost,
    (pod) => (isLost?.(pod) === true ? 0 : 1),
    (pod) => (originalUidOf(pod) === undefined ? 1 : 0),
    (pod) => -(podsPerNode.get(pod.spec.nodeName ?? '') ?? 0),
  ];
  // Ages count by powers of two, so that the youngest pod is not always the one deleted.
  return byDeletionOrder(nowMillis, ranks, (millis) => Math.floor(Math.log2(millis)));
}

function deletionCost(pod: Pod): number {
  const cost = Number(pod.metadata.annotations?.['controller.kubernetes.io/pod-deletion-cost'] ?? 0);
  return Number.isInteger(cost) ? cost : 0;
}

/** Why the last scaling attempt failed. */
export interface ScalingFailure {
  readonly reason: 'FailedCreate' | 'FailedDelete';
  readonly message: string;
}

/** The inputs to the status. */
export interface Observed {
  /** The active pods, one for each replica. */
  readonly pods: readonly Pod[];
  /** Absent for ReplicationControllers, whose status has no such field. */
  readonly terminatingCount?: number;
  readonly failure?: ScalingFailure | undefined;
}

/** Returns the new status, or undefined if it is unchanged. */
export function nextStatus(
  owner: ReplicaOwner,
  { pods, terminatingCount, failure }: Observed,
  nowMillis: number,
): ReplicaSetStatus | undefined {
  const { status: before, metadata, spec } = owner;
  const templateLabels = spec.template?.metadata?.labels;
  const conditions = withReplicaFailure(before?.conditions ?? [], failure, formatTime(nowMillis));
  const minReadySeconds = spec.minReadySeconds ?? 0;
  const after: ReplicaSetStatus = {
    replicas: pods.length,
    fullyLabeledReplicas: pods.filter((pod) => selectsLabels(templateLabels, pod.metadata.labels)).length,
    readyReplicas: pods.filter(isPodReady).length,
    availableReplicas: pods.filter((pod) => millisUntilAvailable(pod, minReadySeconds, nowMillis) === 0)
      .length,
    ...(terminatingCount === undefined ? {} : { terminatingReplicas: terminatingCount }),
    ...(metadata.generation === undefined ? {} : { observedGeneration: metadata.generation }),
    ...(conditions.length === 0 ? {} : { conditions }),
  };
  const counts = (status: ReplicaSetStatus | undefined): unknown => [
    status?.replicas,
    status?.fullyLabeledReplicas ?? 0,
    status?.readyReplicas ?? 0,
    status?.availableReplicas ?? 0,
    status?.terminatingReplicas,
    status?.observedGeneration,
  ];
  const unchanged = JSON.stringify(counts(before)) === JSON.stringify(counts(after));
  return unchanged && equalItems(before?.conditions ?? [], conditions) ? undefined : after;
}

function withReplicaFailure(
  conditions: readonly Condition[],
  failure: ScalingFailure | undefined,
  nowTime: string,
): readonly Condition[] {
  const others = conditions.filter(({ type }) => type !== 'ReplicaFailure');
  if (failure === undefined) return others;
  const before = conditions.find(({ type }) => type === 'ReplicaFailure');
  if (before?.status === 'True' && before.reason === failure.reason) return conditions;
  return [...others, { type: 'ReplicaFailure', status: 'True', lastTransitionTime: nowTime, ...failure }];
}

/** Returns the time until the next ready pod becomes available, or undefined if none is waiting. */
export function nextAvailabilityMillis(
  owner: { readonly spec: { readonly minReadySeconds?: number } },
  pods: readonly Pod[],
  nowMillis: number,
): number | undefined {
  const waits = pods
    .map((pod) => millisUntilAvailable(pod, owner.spec.minReadySeconds ?? 0, nowMillis))
    .filter((wait) => wait !== undefined && wait > 0) as number[];
  return waits.length === 0 ? undefined : Math.min(...waits);
}
