import type { Series } from '../jobs/queue-policy.ts';
import type { ClusterObjects } from './cluster-objects.ts';
import type { PodView } from './pod-view.ts';
import type { Topology } from './topology.ts';
import type { NodeView } from './node-view.ts';

/** A read-only view of all nodes. It does not change during a cycle. */
export interface NodeSnapshot {
  /** The scheduler's clock. The passing of time alone does not retry a pod that a plugin rejected. */
  readonly nowMillis: number;
  readonly series: Series;
  /** The nodes in name order. */
  readonly nodes: readonly NodeView[];
  node(name: string): NodeView | undefined;
  /** Each node's `generation` by slot, which is faster to scan than the nodes, and the latest `specGeneration`. */
  readonly generations: { readonly bySlot: readonly number[]; readonly spec: number };
  /** Reports whether any node has `nominated` pods. */
  isRoomMade(): boolean;
  /** Set by an autoscaler whose snapshot includes nodes that do not run. Those form no domain of a spread. */
  readonly isAbsent?: (node: NodeView) => boolean;
  readonly objects: ClusterObjects;
  /** Number of nodes that have an image, keyed by each of its names. */
  readonly nodesWithImage: ReadonlyMap<string, number>;
  /** Groups the nodes by their value of the label `key`. */
  topology(key: string): Topology;
  /** Returns the index that `make` creates, populated with all placed pods. */
  index<T extends PodIndex>(make: PodIndexMaker<T>): T;
}

/**
 * A plugin's incremental summary of the placed pods, such as the number that match a selector per zone. It
 * avoids scanning all pods in every cycle.
 */
export interface PodIndex {
  /** Declares that the index reads only the pods, so that it outlives a change of labels or taints. */
  readonly readsOnlyPods?: true;
  /** Called when `pod` is added to (1) or removed from (-1) `node`. */
  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void;
  /** Returns each placed pod that can affect the index, once. By default a new index receives all pods. */
  relevantPods?(snapshot: NodeSnapshot): Iterable<PlacedPod>;
}

export interface PlacedPod {
  readonly pod: PodView;
  readonly node: NodeView;
}

/**
 * Creates an empty index. The function's identity is the cache key: it maps to the same index until a node is
 * added or removed, or its labels or taints change.
 */
export type PodIndexMaker<T extends PodIndex> = (snapshot: NodeSnapshot) => T;
