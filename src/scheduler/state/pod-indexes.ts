import { must } from '../../base/assert.ts';
import { defineLimit } from '../../base/limits.ts';
import type { NodeView } from './node-view.ts';
import type { PodView } from './pod-view.ts';
import type { PodIndex, PodIndexMaker, NodeSnapshot } from './node-snapshot.ts';

/** Capacity of the LRU cache of indexes. */
const indexesMax = defineLimit('scheduler.pod-indexes', 512, [1, 4]);
/** An index that falls further behind than this many moves is rebuilt. */
const movesMax = defineLimit('scheduler.index-moves', 4096, [1, 8]);

interface Move {
  readonly pod: PodView;
  readonly node: NodeView;
  readonly by: 1 | -1;
}

interface CachedIndex {
  readonly index: PodIndex;
  /** The number of moves that the index reflects. */
  seen: number;
}

/**
 * The pod indexes of one snapshot. A move is only appended to a ring buffer, and an index catches up when it
 * is requested, so unused indexes cost nothing.
 */
export class PodIndexes {
  /** The indexes in LRU order, most recently used last. */
  readonly #cache = new Map<PodIndexMaker<PodIndex>, CachedIndex>();
  readonly #moves: Move[] = [];
  #moveCount = 0;

  podMoved(pod: PodView, node: NodeView, by: 1 | -1): void {
    this.#moves[this.#moveCount++ % movesMax.value] = { pod, node, by };
  }

  get<T extends PodIndex>(make: PodIndexMaker<T>, snapshot: NodeSnapshot): T {
    let cached = this.#cache.get(make);
    // Deleting from a Map is slow, and the order matters only once the cache is about to fill.
    if (this.#cache.size >= indexesMax.value / 2) this.#cache.delete(make);
    if (cached === undefined || this.#moveCount - cached.seen > movesMax.value) {
      cached = { index: make(snapshot), seen: this.#moveCount };
      populate(cached.index, snapshot);
    }
    this.#catchUp(cached);
    if (this.#cache.size >= indexesMax.value) this.#cache.delete(must(this.#cache.keys().next().value));
    this.#cache.set(make, cached);
    // The cast is safe, because the index is keyed by the function that created it.
    return cached.index as T;
  }

  /** Returns the indexes for another snapshot of the same nodes, which takes over those that read only the pods. */
  handOver(): PodIndexes {
    const next = new PodIndexes();
    for (const [make, cached] of this.#cache) {
      if (!cached.index.readsOnlyPods || this.#moveCount - cached.seen > movesMax.value) continue;
      this.#catchUp(cached);
      this.#cache.delete(make);
      next.#cache.set(make, { index: cached.index, seen: 0 });
    }
    return next;
  }

  #catchUp(cached: CachedIndex): void {
    for (; cached.seen < this.#moveCount; cached.seen++) {
      const { pod, node, by } = this.#moves[cached.seen % movesMax.value]!;
      cached.index.podMoved(pod, node, by);
    }
  }
}

function populate(index: PodIndex, snapshot: NodeSnapshot): void {
  if (index.relevantPods === undefined) {
    for (const node of snapshot.nodes) for (const pod of node.entries.values()) index.podMoved(pod, node, 1);
  } else {
    for (const { pod, node } of index.relevantPods(snapshot)) index.podMoved(pod, node, 1);
  }
}
