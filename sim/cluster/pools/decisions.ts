/**
 * Decides which pools grow and which nodes are not needed, by trying pods with the scheduler's own filters. It is pure,
 * so that a scenario and a replay decide alike. The rules are the defaults of Kubernetes' Cluster Autoscaler.
 *
 * Invariants:
 * - A node is added only for a pod that fits on it, and on no node that exists, boots or was added before it.
 * - The pods of all the nodes that are not needed fit on the other nodes together.
 */

import type { Node } from '../../../src/api/types/node.ts';
import type { SchedulingCycle } from '../../../src/scheduler/cycle/cycle.ts';
import type { SchedulerCache } from '../../../src/scheduler/state/cache.ts';
import type { PodShape, PodView } from '../../../src/scheduler/state/pod-view.ts';

/** A pod with a lower priority gets no node of its own. */
export const priorityMin = -10;
/** A node is needed if its pods request at least this share of its CPU or memory. */
const utilizationMin = 0.5;

/** A copy of the cluster. The functions below change it. */
export interface Trial {
  readonly cache: SchedulerCache;
  readonly cycle: SchedulingCycle;
  /** Returns the pods that DaemonSets would try to run on a node. */
  daemonsOf(node: string): readonly PodView[];
}

export interface GrowingPool {
  /** The number of nodes that it can add. */
  readonly room: number;
  nodeNamed(name: string): Node;
}

export interface Growth {
  /** The nodes to add, by the index of the pool. */
  readonly counts: readonly number[];
  /** The indexes of the pools that would grow further if they had room. */
  readonly full: ReadonlySet<number>;
}

/** Adds a node that does not exist yet, with its daemons. */
export function addNode(trial: Trial, node: Node): readonly PodView[] {
  const { cache, cycle } = trial;
  const { name } = node.metadata;
  cache.setNode(node);
  return trial.daemonsOf(name).filter((pod) => {
    const fits = cycle.feasible(pod, cache.snapshot()).some((one) => one.name === name);
    if (fits) cache.assume(pod, name);
    return fits;
  });
}

function place({ cache, cycle }: Trial, pod: PodView): boolean {
  const decision = cycle.decide(pod, cache.snapshot());
  if (decision.type === 'scheduled') cache.assume(pod, decision.node, decision.devices);
  return decision.type === 'scheduled';
}

/** Each pod that fits nowhere adds a node to the first pool that has room, and on whose node it fits. */
export function planGrowth(trial: Trial, pools: readonly GrowingPool[], pending: readonly PodView[]): Growth {
  const { cache } = trial;
  const counts = pools.map(() => 0);
  const full = new Set<number>();
  const hopeless = new Set<PodShape>();
  const grow = (pool: GrowingPool, i: number, pod: PodView): boolean => {
    const name = `new-${i}-${counts[i]}`;
    const daemons = addNode(trial, pool.nodeNamed(name));
    const fits = place(trial, pod);
    if (fits && counts[i]! < pool.room) return ++counts[i]! > 0;
    if (fits) full.add(i);
    for (const { uid } of [pod, ...daemons]) cache.remove(uid);
    cache.removeNode(name);
    return false;
  };
  for (const pod of pending) {
    const isAlike = pod.claims.length === 0;
    if ((isAlike && hopeless.has(pod.shape)) || place(trial, pod)) continue;
    if (!pools.some((pool, i) => grow(pool, i, pod)) && isAlike) hopeless.add(pod.shape);
  }
  return { counts, full };
}

export interface Candidate {
  readonly node: Node;
  /** Shared by the candidates of one pool: how many of its nodes can go. */
  readonly surplus: { count: number };
}

/** Returns the names of the candidates that can be removed. A daemon stays with its node, and a pinned pod keeps it. */
export function findUnneeded(
  trial: Trial,
  candidates: readonly Candidate[],
  kindOf: (pod: PodView) => 'daemon' | 'pinned' | 'movable',
): readonly string[] {
  const { cache } = trial;
  return candidates.flatMap(({ node, surplus }) => {
    const { name } = node.metadata;
    const view = cache.node(name);
    if (view === undefined || surplus.count <= 0) return [];
    const { requested, allocatable } = view;
    const utilization = Math.max(
      requested.milliCpu / allocatable.milliCpu,
      requested.memoryBytes / allocatable.memoryBytes,
    );
    const all = [...view.pods.values()];
    const moved = all.filter((pod) => kindOf(pod) !== 'daemon');
    if ((moved.length > 0 && utilization >= utilizationMin) || moved.some((pod) => kindOf(pod) === 'pinned'))
      return [];
    for (const { uid } of all) cache.remove(uid);
    cache.removeNode(name);
    if (moved.every((pod) => place(trial, { ...pod, nodeName: undefined }))) {
      surplus.count--;
      return name;
    }
    for (const { uid } of moved) cache.remove(uid);
    cache.setNode(node);
    for (const pod of all) cache.assume(pod, name, pod.devices);
    return [];
  });
}
