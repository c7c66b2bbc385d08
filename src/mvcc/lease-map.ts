import type { LeaseId } from './types.ts';

/** A prime, so that IDs with any common stride are spread evenly. */
const shardCount = 251n;

/**
 * A map by lease ID. A single Map rehashes all entries when it grows or shrinks, which takes about 100 ms for
 * a million of them. This one is split into shards that do so separately.
 */
export class LeaseMap<V> {
  readonly #shards = new Map<number, Map<LeaseId, V>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: LeaseId): V | undefined {
    return this.#shards.get(shardOf(id))?.get(id);
  }

  has(id: LeaseId): boolean {
    return this.get(id) !== undefined;
  }

  set(id: LeaseId, value: V): void {
    let shard = this.#shards.get(shardOf(id));
    if (shard === undefined) this.#shards.set(shardOf(id), (shard = new Map()));
    const before = shard.size;
    this.#size += shard.set(id, value).size - before;
  }

  delete(id: LeaseId): void {
    if (this.#shards.get(shardOf(id))?.delete(id) === true) this.#size--;
  }

  /** Iterates over the values. The map may change meanwhile: an entry that stays is visited exactly once. */
  *values(): Generator<V, void> {
    for (const shard of this.#shards.values()) yield* shard.values();
  }
}

function shardOf(id: LeaseId): number {
  return Number((id < 0n ? -(id as bigint) : id) % shardCount);
}
