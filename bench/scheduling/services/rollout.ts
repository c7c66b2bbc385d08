/**
 * Decides which replicas a Deployment and its ReplicaSets create and delete next. It is pure.
 *
 * Invariant: a step either creates or deletes. No creation takes the replicas beyond `wanted` plus
 * `maxSurge`.
 */

import { boundsOf } from '../../../src/api/pods/rollout-bounds.ts';
import type { Deployment } from '../../../src/api/types/apps.ts';

export interface ReplicaState {
  readonly isCurrent: boolean;
  readonly isReady: boolean;
  /** Undefined while it is pending. */
  readonly node: string | undefined;
  readonly readyAtMillis: number;
  /** Stands for the pod's UID, which is unrelated to the order of creation. */
  readonly uid: number;
  /** Only the pods of a StatefulSet have one, and the highest is deleted first. */
  readonly ordinal: number | undefined;
}

/** Call it again after applying a step, until it returns none. */
export function nextStep<R extends ReplicaState>(
  replicas: readonly R[],
  wanted: number,
  strategy: Deployment['spec']['strategy'],
  nowMillis: number,
): { readonly create: number; readonly remove: readonly R[] } | undefined {
  const current = replicas.filter(({ isCurrent }) => isCurrent);
  const old = replicas.filter(({ isCurrent }) => !isCurrent);
  if (current.length > wanted)
    return {
      create: 0,
      remove: inDeletionOrder(current, replicas, nowMillis).slice(0, current.length - wanted),
    };
  if (old.length === 0)
    return current.length === wanted ? undefined : { create: wanted - current.length, remove: [] };
  if (strategy?.type === 'Recreate') return { create: 0, remove: old };
  const { maxSurge, maxUnavailable } = boundsOf({ spec: { strategy, replicas: wanted } } as Deployment);
  const create = Math.min(wanted - current.length, wanted + maxSurge - replicas.length);
  if (create > 0) return { create, remove: [] };
  // Old replicas that are not ready come first, and cost no availability.
  const surplus = old.length + current.filter(({ isReady }) => isReady).length - (wanted - maxUnavailable);
  return surplus > 0
    ? { create: 0, remove: inDeletionOrder(old, replicas, nowMillis).slice(0, surplus) }
    : undefined;
}

/**
 * A ReplicaSet first deletes pending pods, then unready ones, then those that share a node, and then the newer ones. It
 * compares ages by their powers of two in nanoseconds, so a deletion need not undo the last placement.
 */
function inDeletionOrder<R extends ReplicaState>(
  candidates: readonly R[],
  all: readonly R[],
  nowMillis: number,
): readonly R[] {
  const counts = new Map<string | undefined, number>();
  for (const { node } of all) counts.set(node, (counts.get(node) ?? 0) + 1);
  const ageOf = ({ readyAtMillis }: R): number =>
    Math.floor(Math.log2(Math.max(1, 1e6 * (nowMillis - readyAtMillis))));
  return candidates.toSorted(
    (a, b) =>
      (b.ordinal ?? 0) - (a.ordinal ?? 0) ||
      Number(a.node !== undefined) - Number(b.node !== undefined) ||
      Number(a.isReady) - Number(b.isReady) ||
      counts.get(b.node)! - counts.get(a.node)! ||
      ageOf(a) - ageOf(b) ||
      a.uid - b.uid,
  );
}

/** Returns the ordinal of a StatefulSet's next pod. */
export function firstFreeOrdinal(replicas: Iterable<ReplicaState>): number {
  const taken = new Set(Array.from(replicas, ({ ordinal }) => ordinal));
  let ordinal = 0;
  while (taken.has(ordinal)) ordinal++;
  return ordinal;
}
