import type { NodeView } from './node-view.ts';

/**
 * Groups the nodes of a snapshot by one label. Nodes with the same value form a *domain*, such as a zone, a
 * rack or a host. Domains are numbered from 0 to `size` - 1, so that their counts fit in a typed array.
 */
export class Topology {
  readonly #domains = new Map<string, number>();
  /** Each node's domain by slot, or -1 if the node lacks the label. */
  readonly #domainOfSlot: Int32Array;

  constructor(key: string, nodes: readonly NodeView[]) {
    let slots = 0;
    for (const { slot } of nodes) if (slot >= slots) slots = slot + 1;
    this.#domainOfSlot = new Int32Array(slots).fill(-1);
    for (const { labels, slot } of nodes) {
      if (!Object.hasOwn(labels, key)) continue;
      const value = labels[key]!;
      const domain = this.#domains.getOrInsert(value, this.#domains.size);
      this.#domainOfSlot[slot] = domain;
    }
  }

  get size(): number {
    return this.#domains.size;
  }

  /** Returns the node's domain, or -1 if it lacks the label. */
  domainOf({ slot }: NodeView): number {
    return this.#domainOfSlot[slot]!;
  }
}
