import type { Event, KeyValue } from '../../../src/mvcc/types.ts';

/** What stands in the store, kept by its changes. */
export class Standing {
  readonly #pairs = new Map<string, KeyValue>();

  /** The next revision's changes, each with what was there before: a watch is told that only while it is not compacted. */
  completed(events: readonly Event[]): readonly Event[] {
    return events.map(({ type, kv }): Event => {
      const before = this.#pairs.get(kv.key);
      if (type === 'put') this.#pairs.set(kv.key, kv);
      else this.#pairs.delete(kv.key);
      return before === undefined ? { type, kv } : { type, kv, prevKv: before };
    });
  }
}
