/**
 * The named values of an LMDB backend (lmdb-backend.ts). There is one for every lease, so only the changes that
 * are not durable yet are on the heap, and everything else is read from LMDB.
 */

import { compareStrings } from '../../../base/order.ts';
import type { NamedValue } from '../../../mvcc/backend.ts';
import type { Environment } from './lmdb-environment.ts';

/** New contents by name. Undefined removes the value. */
export type ValueChanges = ReadonlyMap<string, Uint8Array | undefined>;

/** Where the durable values are: a table, and the transaction to read it in if that is not the newest. */
export type StoredValues = () => {
  readonly table: Environment['values'];
  readonly options?: Parameters<Environment['values']['get']>[1];
};

/** The number of values that are read at a time. No cursor stays open in between. */
const valuesPerPage = 256;

/** Reads the durable values, with `layers` of changes applied to them. A later layer overrides an earlier one. */
export class LmdbValues {
  readonly #stored: StoredValues;
  readonly #layers: () => readonly ValueChanges[];

  constructor(stored: StoredValues, layers: () => readonly ValueChanges[]) {
    this.#stored = stored;
    this.#layers = layers;
  }

  get(name: string): Uint8Array | undefined {
    const changes = this.#layers().findLast((layer) => layer.has(name));
    if (changes !== undefined) return changes.get(name);
    const { table, options } = this.#stored();
    const value = table.get(name, options);
    return value && new Uint8Array(value);
  }

  /** Implements `BackendReader.values`. */
  *list(prefix: string): Generator<NamedValue, void> {
    const changes = new Map(this.#layers().flatMap((layer) => [...layer]));
    // The next name is at the end.
    const changed = [...changes.keys()]
      .filter((name) => name.startsWith(prefix))
      .toSorted((a, b) => compareStrings(b, a));
    function* changedBefore(end: string | undefined): Generator<NamedValue, void> {
      while (changed.length > 0) {
        if (end !== undefined && changed.at(-1)! >= end) return;
        const name = changed.pop()!;
        const value = changes.get(name);
        if (value !== undefined) yield [name, value];
      }
    }
    for (let page = this.#page(prefix); page.length > 0; page = this.#page(prefix, page.at(-1)![0])) {
      for (const stored of page) {
        if (changed.length > 0 && changed.at(-1)! < stored[0]) yield* changedBefore(stored[0]);
        if (!changes.has(stored[0])) yield stored;
      }
    }
    yield* changedBefore(undefined);
  }

  /** Returns the first durable values that have the prefix and follow the name `after`. */
  #page(prefix: string, after?: string): NamedValue[] {
    const { table, options } = this.#stored();
    const start = after ?? prefix;
    const range = { ...options, ...(start !== '' && { start }), exclusiveStart: after !== undefined };
    const page: NamedValue[] = [];
    for (const { key, value } of table.getRange({ ...range, limit: valuesPerPage })) {
      if (!key.startsWith(prefix)) break;
      page.push([key, new Uint8Array(value)]);
    }
    return page;
  }
}
