import type { Event, KeyValue } from '../../../../src/mvcc/types.ts';

/** The store's current key-value pairs, maintained from its events. */
export class Keyspace {
  readonly #pairs = new Map<string, KeyValue>();

  /**
   * Applies the next revision's events and returns them with `prevKv` set. A watch omits `prevKv` after
   * compaction.
   */
  apply(events: readonly Event[]): readonly Event[] {
    return events.map(({ type, kv }): Event => {
      const before = this.#pairs.get(kv.key);
      if (type === 'put') this.#pairs.set(kv.key, kv);
      else this.#pairs.delete(kv.key);
      return before === undefined ? { type, kv } : { type, kv, prevKv: before };
    });
  }
}
