/**
 * An extra pod runs beside a pod whose node is suspect (docs/design/suspicion.md#extra-pods). The two are one
 * replica, so whatever counts replicas must count only one of them.
 *
 * Invariant: `groupReplicas` puts each pod in exactly one replica, even if the annotations form a cycle.
 */

import type { Pod } from '../types/pod.ts';
import { isPodActive, isPodReady } from './state.ts';

/** The uid of the original pod. It is removed when that pod ends, which makes the extra pod an ordinary one. */
export const extraPodAnnotation = 'drydock.dev/extra-pod-for';

export function originalUidOf({ metadata }: Pick<Pod, 'metadata'>): string | undefined {
  return metadata.annotations?.[extraPodAnnotation];
}

export interface Replica {
  /** The original pod, its extra pod, that one's extra pod, and so on. */
  readonly pods: readonly Pod[];
  /** The last of them that is ready, or else the original. */
  readonly counted: Pod;
}

export function singleReplica(pod: Pod): Replica {
  return { pods: [pod], counted: pod };
}

/** Groups active pods into replicas. */
export function groupReplicas(pods: readonly Pod[]): readonly Replica[] {
  const extras = new Map(pods.filter(originalUidOf).map((pod) => [originalUidOf(pod), pod]));
  const extraOf = (pod: Pod): Pod | undefined => extras.get(pod.metadata.uid);
  if (extras.size === 0) return pods.map(singleReplica);
  const joined = new Set(pods.map(extraOf));
  const remaining = new Set(pods);
  const replicas: Replica[] = [];
  // The second pass finds pods only if a user has edited their annotations into a cycle.
  for (const first of [...pods.filter((pod) => !joined.has(pod)), ...pods]) {
    const chain: Pod[] = [];
    for (let pod: Pod | undefined = first; pod && remaining.delete(pod); pod = extraOf(pod)) chain.push(pod);
    if (chain.length > 0) replicas.push({ pods: chain, counted: chain.findLast(isPodReady) ?? first });
  }
  return replicas;
}

/** Returns the pods that must not be counted, because another of `pods` counts for their replica. */
export function findSparePods(pods: readonly Pod[]): ReadonlySet<Pod> {
  if (!pods.some(originalUidOf)) return new Set();
  const replicas = groupReplicas(pods.filter(isPodActive));
  return new Set(replicas.flatMap((replica) => replica.pods.filter((pod) => pod !== replica.counted)));
}
