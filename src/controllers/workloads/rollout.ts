import { boundsOf } from '../../api/pods/rollout-bounds.ts';
import type { Deployment, ReplicaSet } from '../../api/types/apps.ts';
import type { Pod } from '../../api/types/pod.ts';
import { compareStrings } from '../../base/order.ts';

/**
 * Computes the size of each of a Deployment's ReplicaSets (deployment/rolling.go, sync.go and
 * util/deployment_util.go).
 */

/** Annotations that record the Deployment's size on a ReplicaSet, to distinguish scaling from a rollout. */
export const desiredReplicasAnnotation = 'deployment.kubernetes.io/desired-replicas';
export const maxReplicasAnnotation = 'deployment.kubernetes.io/max-replicas';

/** Sorts by creation time. Ties are broken by name, so that the order is deterministic. */
export function oldestFirst(a: ReplicaSet | Pod, b: ReplicaSet | Pod): number {
  return (
    compareStrings(a.metadata.creationTimestamp, b.metadata.creationTimestamp) ||
    compareStrings(a.metadata.name, b.metadata.name)
  );
}

export const replicasOf = ({ spec }: ReplicaSet): number => spec.replicas ?? 1;

const sum = (sets: readonly ReplicaSet[], count: (set: ReplicaSet) => number): number =>
  sets.reduce((total, set) => total + count(set), 0);

const availableOf = ({ status }: ReplicaSet): number => status?.availableReplicas ?? 0;

/** A ReplicaSet and its new size. */
export interface Resize {
  readonly set: ReplicaSet;
  readonly replicas: number;
}

/** Returns the annotations of a ReplicaSet that is scaled now. */
export function sizeAnnotations(deployment: Deployment): Readonly<Record<string, string>> {
  const replicas = deployment.spec.replicas ?? 1;
  return {
    [desiredReplicasAnnotation]: String(replicas),
    [maxReplicasAnnotation]: String(replicas + boundsOf(deployment).maxSurge),
  };
}

/**
 * Reports whether `proportionalSizes` applies in place of a step of the rollout: the Deployment is paused, or its
 * desired count has changed since the ReplicaSets were last scaled.
 */
export function isScalingOnly(
  { spec }: Deployment,
  newest: ReplicaSet | undefined,
  old: readonly ReplicaSet[],
): boolean {
  if (spec.paused === true) return true;
  const active = [...(newest === undefined ? [] : [newest]), ...old].filter((set) => replicasOf(set) > 0);
  // Recreate does not scale several ReplicaSets in proportion, so that resize would block the rollout forever.
  if (spec.strategy?.type === 'Recreate' && active.length > 1) return false;
  return active.some((set) => {
    const desired = intAnnotation(set, desiredReplicasAnnotation);
    return desired !== undefined && desired !== (spec.replicas ?? 1);
  });
}

export function stopOldSets(old: readonly ReplicaSet[]): readonly Resize[] {
  return old.filter((set) => replicasOf(set) > 0).map((set) => ({ set, replicas: 0 }));
}

/** Returns the size that the newest ReplicaSet may have now (NewRSNewReplicas). */
export function newestReplicas(
  deployment: Deployment,
  newest: ReplicaSet | undefined,
  all: readonly ReplicaSet[],
): number {
  const desiredReplicas = deployment.spec.replicas ?? 1;
  if (deployment.spec.strategy?.type === 'Recreate') return desiredReplicas;
  const current = newest === undefined ? 0 : replicasOf(newest);
  const surgeAllowance = desiredReplicas + boundsOf(deployment).maxSurge - sum(all, replicasOf);
  return surgeAllowance <= 0 ? current : current + Math.min(surgeAllowance, desiredReplicas - current);
}

/**
 * Returns the next step of a rolling update. The newest ReplicaSet grows as far as the surge allows. If it
 * cannot, old ones shrink as far as availability allows, starting with their unavailable pods.
 */
export function rollingStep(
  deployment: Deployment,
  newest: ReplicaSet,
  old: readonly ReplicaSet[],
): readonly Resize[] {
  const desiredReplicas = deployment.spec.replicas ?? 1;
  const all = [newest, ...old];
  const target =
    replicasOf(newest) > desiredReplicas ? desiredReplicas : newestReplicas(deployment, newest, all);
  if (target !== replicasOf(newest)) return [{ set: newest, replicas: target }];
  const minAvailable = desiredReplicas - boundsOf(deployment).maxUnavailable;
  const newestUnavailable = replicasOf(newest) - availableOf(newest);
  const removable = sum(all, replicasOf) - minAvailable - newestUnavailable;
  if (sum(old, replicasOf) === 0 || removable <= 0) return [];
  const sizes = new Map(old.toSorted(oldestFirst).map((set) => [set, replicasOf(set)]));
  let remaining = removable;
  for (const [set, replicas] of sizes) {
    const scaleDownCount = Math.min(remaining, replicas - availableOf(set));
    if (scaleDownCount <= 0) continue;
    sizes.set(set, replicas - scaleDownCount);
    remaining -= scaleDownCount;
  }
  // Do not count pods that a set is already scaling away, even if its status still does.
  // kube-controller-manager counts them, and can fall below the minimum.
  remaining = sum(all, (set) => Math.min(availableOf(set), replicasOf(set))) - minAvailable;
  for (const [set, replicas] of sizes) {
    const scaleDownCount = Math.min(remaining, replicas);
    if (scaleDownCount <= 0) continue;
    sizes.set(set, replicas - scaleDownCount);
    remaining -= scaleDownCount;
  }
  return [...sizes]
    .filter(([set, replicas]) => replicas !== replicasOf(set))
    .map(([set, replicas]) => ({ set, replicas }));
}

/**
 * Returns the sizes after a change of the desired count. A single active ReplicaSet takes the whole change.
 * Several share it proportionally, so that a partial rollout keeps its ratio (sync.go: scale).
 */
export function proportionalSizes(
  deployment: Deployment,
  newest: ReplicaSet | undefined,
  old: readonly ReplicaSet[],
): readonly Resize[] {
  const desiredReplicas = deployment.spec.replicas ?? 1;
  const all = newest === undefined ? old : [newest, ...old];
  const active = all.filter((set) => replicasOf(set) > 0);
  if (active.length <= 1) {
    const only = active[0] ?? newest ?? old.toSorted(oldestFirst).at(-1);
    return only === undefined ? [] : [{ set: only, replicas: desiredReplicas }];
  }
  if (newest !== undefined && isSaturated(deployment, newest)) {
    return stopOldSets(old);
  }
  if (deployment.spec.strategy?.type === 'Recreate') return [];
  const allowed = desiredReplicas > 0 ? desiredReplicas + boundsOf(deployment).maxSurge : 0;
  const total = sum(active, replicasOf);
  const toAdd = allowed - total;
  // Among sets of equal size, scale up the newest first and scale down the oldest first.
  const byAge = toAdd > 0 ? active.toSorted(oldestFirst).toReversed() : active.toSorted(oldestFirst);
  const ordered = byAge.toSorted((a, b) => replicasOf(b) - replicasOf(a));
  let added = 0;
  const sizes = ordered.map((set) => {
    if (toAdd === added) return replicasOf(set);
    const share = proportionOf(set, deployment, allowed);
    const change = toAdd > 0 ? Math.min(share, toAdd - added) : Math.max(share, toAdd - added);
    added += change;
    return replicasOf(set) + change;
  });
  if (toAdd !== 0) sizes[0] = Math.max(0, sizes[0]! + toAdd - added);
  return ordered.map((set, i) => ({ set, replicas: sizes[i]! }));
}

/** Returns a set's proportional change when the allowed total goes from its recorded value to `allowed`. */
function proportionOf(set: ReplicaSet, deployment: Deployment, allowed: number): number {
  const before = intAnnotation(set, maxReplicasAnnotation) || (deployment.status?.replicas ?? 0);
  if (allowed === 0) return -replicasOf(set);
  return before === 0 ? 0 : Math.round((replicasOf(set) * allowed) / before) - replicasOf(set);
}

export function intAnnotation({ metadata }: ReplicaSet, annotation: string): number | undefined {
  const value = metadata.annotations?.[annotation];
  return value !== undefined && /^\d+$/.test(value) ? Number(value) : undefined;
}

/**
 * Reports whether the newest set has all desired pods available, so that the old sets are no longer needed.
 */
function isSaturated(deployment: Deployment, newest: ReplicaSet): boolean {
  const desiredReplicas = deployment.spec.replicas ?? 1;
  return (
    replicasOf(newest) === desiredReplicas &&
    intAnnotation(newest, desiredReplicasAnnotation) === desiredReplicas &&
    availableOf(newest) === desiredReplicas
  );
}
