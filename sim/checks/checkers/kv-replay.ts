import { partitionPoint } from '../../../src/base/lists.ts';
import { compareStrings } from '../../../src/base/order.ts';
import type { KvFound, KvPair, KvWrite } from '../../cluster/kv-history.ts';
import type { KvView } from './kv-model.ts';

/**
 * The keyspace after replaying revisions. Keys stay in a sorted list after deletion, so that ranges need no
 * sorting.
 */
export class KvReplay implements KvView {
  readonly #found = new Map<string, KvFound>();
  readonly #order: string[] = [];
  readonly #indexed = new Set<string>();

  get(key: string): KvFound | undefined {
    return this.#found.get(key);
  }

  range(key: string, rangeEnd: string): readonly KvPair[] {
    const pairs: KvPair[] = [];
    for (let i = this.#indexOf(key); i < this.#order.length; i++) {
      const name = this.#order[i]!;
      if (rangeEnd !== '\0' && name >= rangeEnd) break;
      const found = this.#found.get(name);
      if (found?.value !== undefined) {
        pairs.push({ key: name, value: found.value, modRevision: found.modRevision });
      }
    }
    return pairs;
  }

  apply(writes: readonly KvWrite[], revision: number): void {
    for (const { key, value } of writes) {
      if (value === undefined) this.#found.delete(key);
      else {
        this.#found.set(key, { value, modRevision: revision });
        if (this.#indexed.has(key)) continue;
        this.#indexed.add(key);
        this.#order.splice(this.#indexOf(key), 0, key);
      }
    }
  }

  /** Returns the index at which `key` is, or would be inserted. */
  #indexOf(key: string): number {
    return partitionPoint(this.#order, (other) => compareStrings(other, key) < 0);
  }
}
