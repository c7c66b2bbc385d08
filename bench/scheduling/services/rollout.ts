/** Decides which replicas a Deployment and its ReplicaSets create and delete next. It is pure. */

import { boundsOf } from '../../../src/api/pods/rollout-bounds.ts';
import type { Deployment } from '../../../src/api/types/apps.ts';

export interface ReplicaState {
  readonly isCurrent: boolean;
  readonly isReady: boolean;
  /** Undefined while it is pending. */
  readonly node: string | undefined;
}

/** `replicas` are in order of creation. Call it again after applying a step, until it returns none. */
export function nextStep<R extends ReplicaState>(
  replicas: readonly R[],
  wanted: number,
  strategy: Deployment['spec']['strategy'],
): { readonly create: number; readonly remove: readonly R[] } | undefined {
  const current = replicas.filter(({ isCurrent }) => isCurrent);
  const old = replicas.filter(({ isCurrent }) => !isCurrent);
  if (current.length > wanted)
    return { create: 0, remove: inDeletionOrder(current, replicas).slice(0, current.length - wanted) };
  if (old.length === 0)
    return current.length === wanted ? undefined : { create: wanted - current.length, remove: [] };
  if (strategy?.type === 'Recreate') return { create: 0, remove: old };
  const { maxSurge, maxUnavailable } = boundsOf({ spec: { strategy, replicas: wanted } } as Deployment);
  const create = Math.min(wanted - current.length, wanted + maxSurge - replicas.length);
  if (create > 0) return { create, remove: [] };
  // Old replicas that are not ready come first, and cost no availability.
  const surplus = old.length + current.filter(({ isReady }) => isReady).length - (wanted - maxUnavailable);
  return surplus > 0 ? { create: 0, remove: inDeletionOrder(old, replicas).slice(0, surplus) } : undefined;
}

/** A ReplicaSet first deletes pending pods, then unready ones, then those that share a node, and then the newest. */
function inDeletionOrder<R extends ReplicaState>(candidates: readonly R[], all: readonly R[]): readonly R[] {
  const counts = new Map<string | undefined, number>();
  for (const { node } of all) counts.set(node, (counts.get(node) ?? 0) + 1);
  return candidates
    .toReversed()
    .sort(
      (a, b) =>
        Number(a.node !== undefined) - Number(b.node !== undefined) ||
        Number(a.isReady) - Number(b.isReady) ||
        counts.get(b.node)! - counts.get(a.node)!,
    );
}
