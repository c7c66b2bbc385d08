import { must } from '../../base/assert.ts';
import type { NodeSnapshot, NodeView } from './node-view.ts';
import type { PodView } from './pod-view.ts';

/**
 * A plugin's incremental summary of the placed pods, such as the number that match a selector per zone. It
 * avoids scanning all pods in every cycle.
 */
export interface PodIndex {
  /** Called when `pod` is added to (1) or removed from (-1) `node`. */
  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void;
}

/**
 * Creates an empty index. The function's identity is the cache key: it maps to the same index until a node is
 * added or removed, or its labels or taints change.
 */
export type PodIndexMaker<T extends PodIndex> = (snapshot: NodeSnapshot) => T;

/** Capacity of the LRU cache of indexes. */
const indexesMax = 512;
/** An index that falls further behind than this many moves is rebuilt. */
const movesMax = 4096;

interface Move {
  readonly pod: PodView;
  readonly node: NodeView;
  readonly by: 1 | -1;
}

interface Kept {
  readonly index: PodIndex;
  /** The number of moves that the index reflects. */
  seen: number;
}

/**
 * The pod indexes of one snapshot. A move is only appended to a ring buffer, and an index catches up when it
 * is requested, so unused indexes cost nothing.
 */
export class PodIndexes {
  /** LRU order, most recently used last. */
  readonly #kept = new Map<PodIndexMaker<PodIndex>, Kept>();
  readonly #moves: Move[] = [];
  #moveCount = 0;

  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void {
    this.#moves[this.#moveCount++ % movesMax] = { pod, node, by };
  }

  get<T extends PodIndex>(make: PodIndexMaker<T>, snapshot: NodeSnapshot): T {
    let kept = this.#kept.get(make);
    if (kept !== undefined) this.#kept.delete(make);
    if (kept === undefined || this.#moveCount - kept.seen > movesMax) {
      kept = { index: make(snapshot), seen: this.#moveCount };
      for (const node of snapshot.nodes)
        for (const pod of node.pods.values()) kept.index.podMoved(pod, node, 1);
    }
    for (; kept.seen < this.#moveCount; kept.seen++) {
      const { pod, node, by } = this.#moves[kept.seen % movesMax]!;
      kept.index.podMoved(pod, node, by);
    }
    if (this.#kept.size >= indexesMax) this.#kept.delete(must(this.#kept.keys().next().value));
    this.#kept.set(make, kept);
    // The cast is safe, because the index is keyed by the function that created it.
    return kept.index as T;
  }
}
