import type { NodeView } from './node-view.ts';

/**
 * The nodes of a snapshot by their value of one label. Nodes with the same value are a *domain*: a zone, a rack, or
 * one machine. Domains have numbers from 0 to below `size`, so that what is counted for them fits a typed array.
 */
export class Topology {
  readonly #domains = new Map<string, number>();
  /** By the node's slot; -1: it has no such label. */
  readonly #domainOfSlot: Int32Array;

  constructor(key: string, nodes: readonly NodeView[]) {
    let slots = 0;
    for (const { slot } of nodes) if (slot >= slots) slots = slot + 1;
    this.#domainOfSlot = new Int32Array(slots).fill(-1);
    for (const { labels, slot } of nodes) {
      if (!Object.hasOwn(labels, key)) continue;
      const value = labels[key]!;
      let domain = this.#domains.get(value);
      if (domain === undefined) {
        domain = this.#domains.size;
        this.#domains.set(value, domain);
      }
      this.#domainOfSlot[slot] = domain;
    }
  }

  get size(): number {
    return this.#domains.size;
  }

  /** The domain that the node is in; -1 if it has no such label. */
  domainOf({ slot }: NodeView): number {
    return this.#domainOfSlot[slot]!;
  }

  /** The domain of nodes with this value of the label; -1 if there are none. */
  domainNamed(value: string): number {
    return this.#domains.get(value) ?? -1;
  }
}
