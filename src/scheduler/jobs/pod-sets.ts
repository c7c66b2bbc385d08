/** Gangs whose pods differ, such as a launcher and its workers. */

import { equalJson } from '../../api/formats/json.ts';
import { tightestDevices } from '../state/gpus.ts';
import { NodeInfo, type NodeView } from '../state/node-view.ts';
import type { PodShape, PodView } from '../state/pod-view.ts';

/** The pods of a job that have the same requests and constraints. */
export interface PodSet {
  readonly shape: PodShape;
  /** The pods' positions in the job. */
  readonly indexes: number[];
}

/** Lists of the positions of a job's pods. The next pod to be placed is the first head of a list that fits. */
export type PodOrder = readonly (readonly number[])[];

/** Limits the cost of a gang that has many pod sets and does not fit. */
const otherOrdersMax = 4;

const knownSets = new WeakMap<readonly PodView[], readonly PodSet[]>();

/** Returns a text that is equal for pods that need the same of a node. */
export function demandKeyOf({ requests, gpu, nodeSelector, affinity, tolerations }: PodShape): string {
  return JSON.stringify([requests, gpu, nodeSelector, affinity, tolerations]);
}

export function podSetsOf(pods: readonly PodView[]): readonly PodSet[] {
  let sets = knownSets.get(pods);
  if (sets !== undefined) return sets;
  const byKey = new Map<string, PodSet>();
  for (const [index, { shape }] of pods.entries()) {
    const key = demandKeyOf(shape);
    byKey.getOrInsertComputed(key, () => ({ shape, indexes: [] })).indexes.push(index);
  }
  knownSets.set(pods, (sets = [...byKey.values()]));
  return sets;
}

export function podsDiffer(pods: readonly PodView[] | undefined): pods is readonly PodView[] {
  return pods !== undefined && pods.length > 1 && podSetsOf(pods).length > 1;
}

/** Reports whether other pods can exclude a node for this one, apart from the resources that they use. */
export function dependsOnPods({
  shape: { affinity, hostPorts, topologySpreadConstraints },
}: PodView): boolean {
  return (
    (affinity.podAffinity ?? affinity.podAntiAffinity ?? hostPorts[0] ?? topologySpreadConstraints[0]) !==
    undefined
  );
}

/**
 * Yields the orders in which to try a gang, beginning with its own. If the pods constrain each other, each further
 * order prefers one pod set, and then the sets that fit on the fewest nodes.
 */
export function* podOrders(
  pods: readonly PodView[],
  countNodes: (pod: PodView) => number,
): Iterable<PodOrder> {
  yield [[...pods.keys()]];
  if (!pods.some(dependsOnPods)) return;
  // The core checks pod affinity again when it binds the gang, and does not reorder the pods.
  const terms = pods.map(
    ({ shape }) => shape.affinity.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
  );
  if (terms.some((own) => !equalJson(own, terms[0]))) return;
  const sets = podSetsOf(pods)
    .map(({ indexes }) => ({ indexes, nodeCount: countNodes(pods[indexes[0]!]!) }))
    .toSorted((a, b) => a.nodeCount - b.nodeCount)
    .map(({ indexes }) => indexes);
  for (const first of sets.slice(0, otherOrdersMax)) yield [first, ...sets.filter((set) => set !== first)];
}

/**
 * Returns a node's name for each pod, or undefined if it finds no room for all. It changes no node. Bin packing is
 * NP-hard, so this is first fit, beginning with the pods that fit on the fewest nodes, and then the largest.
 */
export function packPods(
  pods: readonly PodView[],
  nodes: readonly NodeView[],
  roomOf: (node: NodeView, shape: PodShape) => number,
  limit: (node: NodeView) => number = () => Infinity,
): readonly string[] | undefined {
  const bins = nodes
    .map((node) => ({ node, left: limit(node), copy: undefined as NodeInfo | undefined }))
    .filter(({ left }) => left >= 1);
  const sets = podSetsOf(pods)
    .map((set) => {
      const rooms = bins.map(({ node }) => roomOf(node, set.shape)).filter((room) => room > 0);
      return { ...set, nodeCount: rooms.length, room: rooms.reduce((sum, room) => sum + room, 0) };
    })
    .toSorted((a, b) => a.nodeCount - b.nodeCount || a.room - b.room);
  const names = pods.map(() => '');
  for (const { shape, indexes } of sets) {
    let placed = 0;
    for (const bin of bins) {
      for (
        ;
        placed < indexes.length && bin.left >= 1 && roomOf(bin.copy ?? bin.node, shape) > 0;
        bin.left--
      ) {
        const index = indexes[placed++]!;
        bin.copy ??= NodeInfo.copyOf(bin.node);
        const devices = shape.gpu === undefined ? [] : tightestDevices(shape.gpu, bin.copy.gpus);
        bin.copy.addPod({ ...pods[index]!, uid: `packed/${index}` }, devices);
        names[index] = bin.node.name;
      }
    }
    if (placed < indexes.length) return undefined;
  }
  return names;
}

/** Returns the number of times that each node is named. */
export function countByNode(names: readonly string[] = []): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}
