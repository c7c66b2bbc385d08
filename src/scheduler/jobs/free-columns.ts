import type { CpuAndMemory } from '../state/amounts.ts';
import type { NodeView } from '../state/node-view.ts';

/** The nodes' free CPU and memory in dense arrays, which are much faster to scan than the nodes themselves. */
export class FreeColumns {
  readonly nodes: readonly NodeView[];
  readonly #milliCpu: Float64Array;
  readonly #memoryBytes: Float64Array;
  readonly #indexBySlot: number[] = [];

  constructor(nodes: readonly NodeView[]) {
    this.nodes = nodes;
    this.#milliCpu = new Float64Array(nodes.length);
    this.#memoryBytes = new Float64Array(nodes.length);
    for (const [index, node] of nodes.entries()) {
      this.#indexBySlot[node.slot] = index;
      this.update(node);
    }
  }

  /** Reads one of the nodes again after its pods have changed. */
  update({ slot, allocatable, requested }: NodeView): void {
    const index = this.#indexBySlot[slot]!;
    // A zero request fits even on an overcommitted node.
    this.#milliCpu[index] = Math.max(0, allocatable.milliCpu - requested.milliCpu);
    this.#memoryBytes[index] = Math.max(0, allocatable.memoryBytes - requested.memoryBytes);
  }

  /** Returns the first index from `from` on whose node has this much free, or -1. */
  findRoom({ milliCpu, memoryBytes }: CpuAndMemory, from: number): number {
    const freeCpu = this.#milliCpu;
    for (let index = from; index < freeCpu.length; index++)
      if (freeCpu[index]! >= milliCpu && this.#memoryBytes[index]! >= memoryBytes) return index;
    return -1;
  }
}
