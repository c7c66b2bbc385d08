import { must } from '../base/assert.ts';
import type { Backend } from './backend.ts';
import type { Change, KeyHistory, KeyIndex } from './key-index.ts';
import { decodeHead, decodeKeyValue } from './key-value-codec.ts';
import { endOf, isSingleKey } from './key-range.ts';
import type { RecordCache } from './record-cache.ts';
import { RunBuilder } from './record-run.ts';
import { type Budget, costs, recordCost, type Sliced } from './slices.ts';
import type { Key, KeyRange, KeyValue, LeaseId } from './types.ts';

export const allKeys: KeyRange = { key: '', rangeEnd: '\0' };

/**
 * Visits a key, given its history and the position of the put that the read sees. Returning false ends the
 * scan. It must not modify the index.
 */
export type VisitKey = (history: KeyHistory, at: number) => boolean | void;

/** Receives `count` consecutive records, encoded as the `kvs` field of a RangeResponse. */
export type VisitRun = (run: Uint8Array, count: number) => void;

/** The fields of a put that are neither its key, its value nor its revision. */
export interface PutFields {
  readonly createRevision: number;
  readonly version: number;
  readonly lease: LeaseId;
}

/**
 * Reads keys and records at any retained revision, from the key index, the cache and the backend. A scan
 * resumes by key, so the store may change between its slices.
 */
export class Keyspace {
  readonly index: KeyIndex;
  readonly #backend: Backend;
  readonly #cache: RecordCache;
  /** The revision of the newest change in the index. During a write, it is ahead of the store's revision. */
  #newestMain: number;

  /** `index` must have all records of `backend`, none of which is newer than `revision`. */
  constructor(backend: Backend, index: KeyIndex, cache: RecordCache, revision: number) {
    this.#backend = backend;
    this.index = index;
    this.#cache = cache;
    this.#newestMain = revision;
  }

  /** Stores the record of a change that was just added to `history`. */
  append(history: KeyHistory, { main, sub }: Change, record: Uint8Array): void {
    this.#newestMain = main;
    this.#backend.put(main, sub, record);
    this.#cache.dropSuperseded(history);
  }

  /** Reports whether a read at revision `main` sees the newest change of every key. */
  isNewest(main: number): boolean {
    return main >= this.#newestMain;
  }

  /** Counts the keys in a range at revision `main`, or returns undefined if only a scan can count them. */
  quickCount(range: KeyRange, main: number): number | undefined {
    return this.isNewest(main) ? this.index.existingCount(range.key, endOf(range)) : undefined;
  }

  /** Visits the keys of `range` that exist at revision `main`, in order. */
  *scan(range: KeyRange, main: number, budget: Budget, visit: VisitKey): Sliced<void> {
    let from: Key | undefined = range.key;
    while ((from = this.scanSlice(range, from, main, budget, visit)) !== undefined) yield;
  }

  /**
   * Runs one slice of `scan`, starting at the key `from`.
   *
   * @returns where the next slice starts, or undefined if the scan has ended
   */
  scanSlice(range: KeyRange, from: Key, main: number, budget: Budget, visit: VisitKey): Key | undefined {
    if (isSingleKey(range)) {
      const history = this.index.get(from);
      const at = history === undefined ? -1 : history.at(main);
      budget.spend(costs.key);
      if (at >= 0) visit(history!, at);
      return undefined;
    }
    const end = endOf(range);
    const isNewest = this.isNewest(main);
    const cursor = isNewest ? this.index.existing(from, end) : this.index.all(from, end);
    while (cursor.next()) {
      if (budget.isSpent) return cursor.key;
      budget.spend(costs.key);
      const history = cursor.value;
      const at = isNewest ? history.length - 1 : history.at(main);
      if (at >= 0 && visit(history, at) === false) return undefined;
    }
    return undefined;
  }

  /**
   * Visits the newest records of at most `countMax` keys in [from, end), one leaf of the index at a time. A
   * cached leaf takes no work per key.
   *
   * @returns where the next slice starts, or undefined if the scan has ended
   */
  scanRuns(from: Key, end: Key, countMax: number, budget: Budget, visit: VisitRun): Key | undefined {
    const read = (history: KeyHistory): Uint8Array => {
      const record = this.stored(history, history.length - 1);
      budget.spend(recordCost(record));
      return record;
    };
    const leaf = this.index.existingLeaves(from, end);
    for (let left = countMax; left > 0 && leaf.next();) {
      const first = leaf.from;
      if (budget.isSpent) return leaf.history(first).key;
      const to = Math.min(leaf.to, first + left);
      const run = this.#cache.run(leaf, to, read)?.part(first, to);
      if (run !== undefined) {
        budget.spend(recordCost(run));
        visit(run, to - first);
      } else {
        // The records may be large, so the slice can end inside the leaf.
        const builder = new RunBuilder();
        let next = first;
        do {
          const history = leaf.history(next++);
          builder.addRecord(this.read(history, history.length - 1, budget));
        } while (next < to && !budget.isSpent);
        visit(builder.finish(), next - first);
        if (next < to) return leaf.history(next).key;
      }
      left -= to - first;
    }
    return undefined;
  }

  /** Returns the record of a change for a read of a single key. The newest record of a key is cached. */
  record(history: KeyHistory, at: number): Uint8Array {
    if (!isCurrent(history, at)) return this.stored(history, at);
    return this.#cache.get(history) ?? this.#cache.add(history, this.stored(history, at));
  }

  /** Returns the record of a change for a scan. It is not added to the cache, which a scan would flush. */
  read(history: KeyHistory, at: number, budget: Budget): Uint8Array {
    const cached = isCurrent(history, at) ? this.#cache.get(history) : undefined;
    const record = cached ?? this.stored(history, at);
    budget.spend(recordCost(record));
    return record;
  }

  /** Returns the record of a change from the backend. */
  stored(history: KeyHistory, at: number): Uint8Array {
    return this.storedAt(history.mainAt(at), history.subAt(at));
  }

  storedAt(main: number, sub: number): Uint8Array {
    return must(this.#backend.get(main, sub), 'M7: indexed change must have a record');
  }

  kv(history: KeyHistory, at: number): KeyValue {
    return decodeKeyValue(this.record(history, at), history.mainAt(at));
  }

  /** Returns the fields of a put. The index has those of a key's newest put, so only older ones are read. */
  fields(history: KeyHistory, at: number, budget: Budget): PutFields {
    return isCurrent(history, at) ? history : decodeHead(this.read(history, at, budget));
  }
}

/** Reports whether a change is the newest of a key that exists. */
function isCurrent(history: KeyHistory, at: number): boolean {
  return at === history.length - 1 && history.exists;
}
