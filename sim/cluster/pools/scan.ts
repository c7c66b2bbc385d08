/**
 * Applies decisions.ts to one scan of a scenario's pools.
 *
 * Invariant: the pods of all the nodes that are not needed fit on the other nodes together.
 */

import type { Node } from '../../../src/api/types/node.ts';
import { totalMilliLeft, wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { PodView } from '../../../src/scheduler/state/pod-view.ts';
import { utilizationOf, type Gang, type TrialCluster } from './decisions.ts';
import type { AutoscalerSettings } from './settings.ts';

/** A copy of the cluster. The functions below change it. */
export interface Trial {
  readonly cluster: TrialCluster<Gang>;
  /** Returns the pods that DaemonSets would try to run on a node. */
  daemonsOf(node: string): readonly PodView[];
}

/** Adds a node that does not exist yet, with its daemons. */
export function addNode({ cluster, daemonsOf }: Trial, node: Node): NodeView {
  cluster.cache.setNode(node);
  const view = cluster.cache.node(node.metadata.name)!;
  for (const pod of daemonsOf(view.name))
    cluster.place(gangOf(pod), { rankOf: (each) => (each === view ? 0 : Infinity), isAbsent: () => false });
  return view;
}

export interface GrowingPool {
  readonly room: number;
  nodeNamed(name: string): Node;
}

/**
 * Each pod that fits nowhere adds a node to the first pool that has room, and on whose node it fits. Returns the nodes
 * that each pool wants, which are one more than its `room` if that is too small.
 */
export function planGrowth(
  trial: Trial,
  pools: readonly GrowingPool[],
  pending: readonly PodView[],
): readonly number[] {
  const { cluster } = trial;
  const counts = pools.map(() => 0);
  /** The next node of each pool, with the pool's index. */
  const spares = new Map<NodeView, number>();
  const addSpare = (i: number): void =>
    void spares.set(addNode(trial, pools[i]!.nodeNamed(spareName(i, counts[i]!))), i);
  const isFull = (i: number): boolean => counts[i]! > Math.max(0, pools[i]!.room);
  const choice = {
    isAbsent: (node: NodeView) => spares.has(node),
    rankOf(node: NodeView) {
      const i = spares.get(node);
      return i !== undefined && isFull(i) ? Infinity : (i ?? -1);
    },
  };
  for (const i of pools.keys()) addSpare(i);
  for (const gang of cluster.reserve(pending.map(gangOf), choice)) {
    do {
      const node = cluster.nodesOf(gang)[0]!;
      const i = spares.get(node);
      if (i === undefined) break;
      counts[i]!++;
      if (isFull(i)) cluster.remove(gang);
      else if (spares.delete(node)) addSpare(i);
    } while (cluster.nodesOf(gang).length === 0 && cluster.place(gang, choice));
  }
  return counts;
}

/** Returns the unrequested shares of the CPU and the memory that one pool would add, summed. Infinity if it adds none. */
export function wasteOf(trial: Trial, pool: GrowingPool, pending: readonly PodView[]): number {
  const count = Math.min(pool.room, planGrowth(trial, [pool], pending)[0]!);
  if (count <= 0) return Infinity;
  const added = Array.from({ length: count }, (_, i) => trial.cluster.cache.node(spareName(0, i))!);
  const wastes = added.map(
    ({ requested, allocatable }) =>
      2 - requested.milliCpu / allocatable.milliCpu - requested.memoryBytes / allocatable.memoryBytes,
  );
  return wastes.reduce((sum, waste) => sum + waste) / count;
}

function spareName(pool: number, index: number): string {
  return `new-${pool}-${index}`;
}

export interface Candidate {
  readonly node: Node;
  readonly settings: AutoscalerSettings;
  /** Shared by the candidates of one pool: how many of its nodes can go. */
  readonly surplus: { count: number };
}

/** Returns the names of the candidates that can be removed. A daemon stays with its node, and a pinned pod keeps it. */
export function findUnneeded(
  { cluster }: Trial,
  candidates: readonly Candidate[],
  kindOf: (pod: PodView, settings: AutoscalerSettings) => 'daemon' | 'pinned' | 'movable',
): readonly string[] {
  const unneeded = new Set<NodeView>();
  // The fullest node gets a pod, so that the other candidates stay underused.
  const choice = {
    rankOf: (node: NodeView) => -utilizationOf(node),
    isAbsent: (node: NodeView) => unneeded.has(node),
  };
  for (const { node: candidate, settings, surplus } of candidates) {
    const node = cluster.cache.node(candidate.metadata.name);
    if (node === undefined || surplus.count <= 0) continue;
    const all = [...node.pods.values()];
    const own = all.filter((pod) => kindOf(pod, settings) !== 'daemon');
    const daemons = all.filter((pod) => !own.includes(pod) && pod.shape.owner?.kind === 'DaemonSet');
    const isEmpty = own.length + cluster.gangsOn(node).size === 0;
    if (!isUnderused(node, daemons, settings) || (settings.removesOnlyEmptyNodes && !isEmpty)) continue;
    if (own.some((pod) => kindOf(pod, settings) === 'pinned')) continue;
    for (const pod of own) {
      cluster.cache.remove(pod.uid);
      cluster.add(gangOf(pod), { pod, node, devices: pod.devices });
    }
    if (cluster.drain(node, [...cluster.gangsOn(node)], choice) === undefined) continue;
    surplus.count--;
    unneeded.add(node);
  }
  return Array.from(unneeded, ({ name }) => name);
}

function isUnderused(
  { requested, allocatable, gpus }: NodeView,
  daemons: readonly PodView[],
  settings: AutoscalerSettings,
): boolean {
  const gpuMilli = gpus.milliLeft.length * wholeGpuMilli;
  if (gpuMilli > 0) return 1 - totalMilliLeft(gpus) / gpuMilli <= settings.gpuUtilizationMax;
  return (['milliCpu', 'memoryBytes'] as const).every((key) => {
    const ignored = settings.ignoresDaemons
      ? daemons.reduce((sum, { shape }) => sum + shape.requests[key], 0)
      : 0;
    return (requested[key] - ignored) / (allocatable[key] - ignored || 1) <= settings.utilizationMax;
  });
}

function gangOf(pod: PodView): Gang {
  return { pods: [{ ...pod, nodeName: undefined }], podCount: 1, podCountMin: 1 };
}
