import { partitionPoint } from '../../base/lists.ts';
import { compareStrings } from '../../base/order.ts';
import { endOf } from '../key-range.ts';
import type { Key, KeyRange } from '../types.ts';

/** The half-open range [from, end). */
interface Span {
  readonly from: Key;
  end: Key;
}

/** A set of keys, stored as sorted spans that neither overlap nor touch. Lookups take O(log n). */
export class SpanSet {
  readonly #spans: readonly Span[];

  constructor(ranges: readonly KeyRange[]) {
    const sorted = ranges
      .map((range) => ({ from: range.key, end: endOf(range) }))
      .filter(({ from, end }) => from < end)
      .toSorted((a, b) => compareStrings(a.from, b.from));
    const merged: Span[] = [];
    for (const span of sorted) {
      const last = merged.at(-1);
      if (last !== undefined && span.from <= last.end) {
        if (span.end > last.end) last.end = span.end;
      } else {
        merged.push(span);
      }
    }
    this.#spans = merged;
  }

  /**
   * Reports whether every key of `range` is in the set. As in etcd's interval tree, an empty range (end <=
   * key) is treated as its first key.
   */
  covers(range: KeyRange): boolean {
    const end = endOf(range);
    const span = this.#lastFrom(range.key);
    return span !== undefined && span.end > range.key && span.end >= end;
  }

  /** Returns the last span that starts at or before `key`. */
  #lastFrom(key: Key): Span | undefined {
    return this.#spans[partitionPoint(this.#spans, ({ from }) => from <= key) - 1];
  }
}
