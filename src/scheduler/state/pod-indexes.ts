import { must } from '../../base/assert.ts';
import type { NodeSnapshot, NodeView } from './node-view.ts';
import type { PodView } from './pod-view.ts';

/**
 * What a plugin keeps of the pods in the cluster, so that it need not look at all of them for every decision: how
 * many of them match a selector in each zone, say.
 */
export interface PodIndex {
  /** `pod` is on `node` now (1), or is no longer (-1). */
  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void;
}

/**
 * Makes an index that no pod is in yet. The function itself is what the index is known by: the same function gets the
 * same index, as long as no node comes, goes, or changes its labels or taints.
 */
export type PodIndexMaker<T extends PodIndex> = (snapshot: NodeSnapshot) => T;

/** The ones used last. */
const indexesMax = 512;
/** Moves that an index can be behind; more, and it is made anew. */
const movesMax = 4096;

interface Move {
  readonly pod: PodView;
  readonly node: NodeView;
  readonly by: 1 | -1;
}

interface Kept {
  readonly index: PodIndex;
  /** Moves that it has been told of, or that were made before it. */
  seen: number;
}

/**
 * Indexes of the pods on the nodes of one snapshot. A move costs a note in a ring; an index catches up when it is
 * asked for, so one that nobody asks for costs nothing.
 */
export class PodIndexes {
  /** The ones used last at the end. */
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
    // The function that makes a T is the only one whose index this can be.
    return kept.index as T;
  }
}
