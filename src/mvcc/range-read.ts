import { must } from '../base/assert.ts';
import type { KeyHistory } from './key-index.ts';
import { endOf, isSingleKey } from './key-range.ts';
import { decodeKeyValue, withoutValue } from './key-value-codec.ts';
import type { Keyspace, VisitKey, VisitRun } from './keyspace.ts';
import { type KvCollector, type KvFormat, kvsField } from './kv-format.ts';
import { hasFilters, isInKeyOrder, limitOf, passesFilters, sortedMax } from './range-selection.ts';
import { type Budget, costs, recordCost, type Sliced } from './slices.ts';
import { SortTable } from './sort-table.ts';
import type { Key, RangeRequest, RangeResponse } from './types.ts';

/**
 * Reads a validated range. The revision that it reads must stay in the index until the read ends.
 *
 * @param current the revision to read at if the request names none
 */
export function* readRange<List>(
  keyspace: Keyspace,
  request: RangeRequest,
  current: number,
  format: KvFormat<List>,
  budget: Budget,
): Sliced<RangeResponse<List>> {
  if (isSingleKey(request)) return readKey(keyspace, request, current, format, budget);
  const read = new RangeRead(keyspace, request, mainOf(request, current), format.collect(kvsField), budget);
  if (request.countOnly === true) return yield* read.countOnly();
  return yield* isInKeyOrder(request) ? read.inKeyOrder() : read.sorted();
}

/** Like `readRange`, for a single key. It never pauses, so a get needs no generator. */
export function readKey<List>(
  keyspace: Keyspace,
  request: RangeRequest,
  current: number,
  format: KvFormat<List>,
  budget: Budget,
): RangeResponse<List> {
  const kvs = format.collect(kvsField);
  const history = keyspace.index.get(request.key);
  const at = history?.at(mainOf(request, current)) ?? -1;
  budget.spend(costs.key);
  if (history === undefined || at < 0) return { kvs: kvs.finish(), count: 0, more: false };
  if (request.countOnly !== true && passesFilters(request, keyspace, history, at, budget)) {
    const record = keyspace.record(history, at);
    budget.spend(recordCost(record));
    kvs.add(request.keysOnly === true ? withoutValue(record) : record, history.mainAt(at));
  }
  return { kvs: kvs.finish(), count: 1, more: false };
}

function mainOf({ revision = 0 }: RangeRequest, current: number): number {
  return revision > 0 ? revision : current;
}

/** One read of a range, with a method for each kind of result. */
class RangeRead<List> {
  readonly #keyspace: Keyspace;
  readonly #request: RangeRequest;
  readonly #main: number;
  readonly #kvs: KvCollector<List>;
  readonly #budget: Budget;

  constructor(
    keyspace: Keyspace,
    request: RangeRequest,
    main: number,
    kvs: KvCollector<List>,
    budget: Budget,
  ) {
    this.#keyspace = keyspace;
    this.#request = request;
    this.#main = main;
    this.#kvs = kvs;
    this.#budget = budget;
  }

  *countOnly(): Sliced<RangeResponse<List>> {
    const quickCount = this.#keyspace.quickCount(this.#request, this.#main);
    let visited = 0;
    if (quickCount === undefined)
      yield* this.#keyspace.scan(this.#request, this.#main, this.#budget, () => void visited++);
    return { kvs: this.#kvs.finish(), count: quickCount ?? visited, more: false };
  }

  *inKeyOrder(): Sliced<RangeResponse<List>> {
    const keyspace = this.#keyspace;
    const request = this.#request;
    const main = this.#main;
    const budget = this.#budget;
    const kvs = this.#kvs;
    const limit = limitOf(request);
    const isFiltered = hasFilters(request);
    const quickCount = keyspace.quickCount(request, main);
    const mustCount = quickCount === undefined && request.withoutCount !== true;
    let visited = 0;
    let matched = 0;
    let from: Key | undefined = request.key;

    if (quickCount !== undefined && !isFiltered && request.keysOnly !== true && kvs.addRun !== undefined) {
      const addRun: VisitRun = (run, count) => {
        kvs.addRun!(run, count);
        matched += count;
      };
      // Runs have only the newest records. After a write, the rest is read key by key.
      while (keyspace.isNewest(main)) {
        from = keyspace.scanRuns(from, endOf(request), limit - matched, budget, addRun);
        if (from === undefined) return { kvs: kvs.finish(), count: quickCount, more: quickCount > limit };
        yield;
      }
    }

    const visit: VisitKey = (history, at) => {
      visited++;
      if (matched > limit || (isFiltered && !passesFilters(request, keyspace, history, at, budget)))
        return true;
      if (++matched > limit) return mustCount;
      this.#add(keyspace.read(history, at, budget), history.mainAt(at));
      return true;
    };
    while ((from = keyspace.scanSlice(request, from, main, budget, visit)) !== undefined) yield;
    return { kvs: kvs.finish(), count: quickCount ?? visited, more: matched > limit };
  }

  *sorted(): Sliced<RangeResponse<List>> {
    const keyspace = this.#keyspace;
    const request = this.#request;
    const budget = this.#budget;
    const limit = limitOf(request);
    const candidatesMax = sortedMax(request);
    const quickCount = keyspace.quickCount(request, this.#main);
    let table = new SortTable(request.sort?.order === 'descend' ? -1 : 1);
    let visited = 0;
    let matched = 0;
    const visit: VisitKey = (history, at) => {
      if (++visited > candidatesMax) return quickCount === undefined;
      if (passesFilters(request, keyspace, history, at, budget)) this.#addRow(table, history, at, matched++);
      return true;
    };
    let from: Key | undefined = request.key;
    while ((from = keyspace.scanSlice(request, from, this.#main, budget, visit)) !== undefined) {
      // With a limit, memory is proportional to the result instead of the range.
      if (table.length >= 2 * limit) table = yield* table.keepFirst(limit, budget);
      if (budget.isSpent) yield;
    }

    const order = yield* table.sort(budget);
    for (const row of order.subarray(0, Math.min(limit, order.length))) {
      if (budget.isSpent) yield;
      const record = keyspace.storedAt(table.mainOf(row), table.subOf(row));
      // Reads out of order miss the processor's caches, so they cost double.
      budget.spend(2 * recordCost(record));
      this.#add(record, table.mainOf(row));
    }
    return { kvs: this.#kvs.finish(), count: quickCount ?? visited, more: matched > limit };
  }

  /** Adds a candidate to `table`. `position` is its position in key order. */
  #addRow(table: SortTable, history: KeyHistory, at: number, position: number): void {
    const main = history.mainAt(at);
    const sub = history.subAt(at);
    switch (must(this.#request.sort).target) {
      case 'key':
        return table.add(main, sub, position);
      case 'mod':
        return table.add(main, sub, main);
      case 'create':
        return table.add(main, sub, this.#keyspace.fields(history, at, this.#budget).createRevision);
      case 'version':
        return table.add(main, sub, this.#keyspace.fields(history, at, this.#budget).version);
      case 'value':
        return table.add(
          main,
          sub,
          0,
          decodeKeyValue(this.#keyspace.read(history, at, this.#budget), main).value,
        );
    }
  }

  #add(record: Uint8Array, main: number): void {
    this.#kvs.add(this.#request.keysOnly === true ? withoutValue(record) : record, main);
  }
}
