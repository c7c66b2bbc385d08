import type { NodeView } from '../state/node-view.ts';
import type { Topology } from '../state/topology.ts';
import type { NodeSnapshot } from '../state/node-snapshot.ts';

interface KeySums {
  readonly key: string;
  readonly topology: Topology;
  /** Sums by domain. */
  readonly sums: Float64Array;
}

/** Sums per topology domain, for several topology keys (kube: topologyToMatchedTermCount). */
export class DomainSums {
  readonly #snapshot: NodeSnapshot;
  readonly #byKey: KeySums[] = [];
  #nonZeroCount = 0;

  constructor(snapshot: NodeSnapshot) {
    this.#snapshot = snapshot;
  }

  /** Adds to the node's domain for `key`. Does nothing if the node lacks that label. */
  add(key: string, node: NodeView, amount: number): void {
    let found = this.#byKey.find((each) => each.key === key);
    if (found === undefined) {
      const topology = this.#snapshot.topology(key);
      found = { key, topology, sums: new Float64Array(topology.size) };
      this.#byKey.push(found);
    }
    const domain = found.topology.domainOf(node);
    if (domain === -1) return;
    const before = found.sums[domain]!;
    const after = before + amount;
    found.sums[domain] = after;
    this.#nonZeroCount += Number(after !== 0) - Number(before !== 0);
  }

  /** Returns the sum of the node's domain for `key`, or 0 if the node lacks that label. */
  at(key: string, node: NodeView): number {
    for (const each of this.#byKey) if (each.key === key) return sumAt(each, node);
    return 0;
  }

  /** Returns the total over all of the node's domains. */
  total(node: NodeView): number {
    let total = 0;
    for (const each of this.#byKey) total += sumAt(each, node);
    return total;
  }

  isZero(): boolean {
    return this.#nonZeroCount === 0;
  }

  copy(): DomainSums {
    const copy = new DomainSums(this.#snapshot);
    for (const each of this.#byKey) copy.#byKey.push({ ...each, sums: each.sums.slice() });
    copy.#nonZeroCount = this.#nonZeroCount;
    return copy;
  }
}

function sumAt({ topology, sums }: KeySums, node: NodeView): number {
  const domain = topology.domainOf(node);
  return domain === -1 ? 0 : sums[domain]!;
}
