/**
 * Takes nodes away as the series `availability` and `available-nodes` state. The nodes that share a series keep their
 * order, and the last ones go first. A node is present until the first value, and while both series allow it.
 */

import type { Node } from '../../../src/api/types/node.ts';
import { addCount } from '../placement/meter.ts';
import type { RunSeries } from './run-series.ts';

interface Change {
  readonly atMillis: number;
  /** The nodes that share the series. */
  readonly nodes: readonly Node[];
  readonly countBefore: number;
  readonly count: number;
}

export class Availability {
  readonly #changes: Change[] = [];
  #next = 0;
  /** The number of series that exclude each absent node. */
  readonly #absent = new Map<Node, number>();

  constructor(series: RunSeries, allNodes: readonly Node[], firstMillis: number) {
    for (const name of ['availability', 'available-nodes']) {
      for (const [steps, nodes] of Map.groupBy(allNodes, (node) => series.ofNode(name, node.metadata.name))) {
        let countBefore = nodes.length;
        for (const [i, value] of steps?.values.entries() ?? []) {
          const count = Math.min(
            nodes.length,
            Math.round(name === 'availability' ? value * nodes.length : value),
          );
          if (count !== countBefore)
            this.#changes.push({
              atMillis: Math.max(firstMillis, steps!.times[i]!),
              nodes,
              countBefore,
              count,
            });
          countBefore = count;
        }
      }
    }
    this.#changes.sort((a, b) => a.atMillis - b.atMillis);
  }

  get nextMillis(): number {
    return this.#changes[this.#next]?.atMillis ?? Infinity;
  }

  /** Whether a node is absent, and the series still change. */
  get mayReturnNodes(): boolean {
    return this.#absent.size > 0 && this.nextMillis < Infinity;
  }

  /** Reports the net effect of the changes that are due. */
  advance(nowMillis: number, onChange: (node: Node, isPresent: boolean) => void): void {
    const wasPresent = new Map<Node, boolean>();
    while (this.nextMillis <= nowMillis) {
      const { nodes, countBefore, count } = this.#changes[this.#next++]!;
      for (const node of nodes.slice(Math.min(countBefore, count), Math.max(countBefore, count))) {
        if (!wasPresent.has(node)) wasPresent.set(node, !this.#absent.has(node));
        addCount(this.#absent, node, count < countBefore ? 1 : -1);
      }
    }
    for (const [node, was] of wasPresent) if (was === this.#absent.has(node)) onChange(node, !was);
  }
}
