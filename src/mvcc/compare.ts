import { compareBytes } from '../base/bytes.ts';
import type { KeyHistory } from './key-index.ts';
import { isSingleKey } from './key-range.ts';
import { decodeKeyValue } from './key-value-codec.ts';
import type { Keyspace, VisitKey } from './keyspace.ts';
import { type Budget, recordCost, type Sliced } from './slices.ts';
import type { Compare, CompareResult, Key } from './types.ts';

/**
 * Reports whether all `compares` hold at revision `main`. A compare over a range must hold for each of its
 * keys. If the range is empty, it is evaluated for a missing key.
 */
export function* evaluateCompares(
  keyspace: Keyspace,
  compares: readonly Compare[],
  main: number,
  budget: Budget,
): Sliced<boolean> {
  for (const compare of compares) {
    if (budget.isSpent) yield;
    let holdsSoFar: boolean | undefined;
    const visit: VisitKey = (history, at) =>
      (holdsSoFar = holds(compare.result, orderOfPut(keyspace, compare, history, at, budget)));
    let from: Key | undefined = compare.key;
    while ((from = keyspace.scanSlice(compare, from, main, budget, visit)) !== undefined) yield;
    if (!(holdsSoFar ?? holdsForMissingKey(compare))) return false;
  }
  return true;
}

/** Returns the order of a put's field relative to the operand of `compare`. */
function orderOfPut(
  keyspace: Keyspace,
  compare: Compare,
  history: KeyHistory,
  at: number,
  budget: Budget,
): number {
  switch (compare.target) {
    case 'version':
      return keyspace.fields(history, at, budget).version - compare.version;
    case 'create':
      return keyspace.fields(history, at, budget).createRevision - compare.createRevision;
    case 'mod':
      return history.mainAt(at) - compare.modRevision;
    case 'lease':
      return orderOfLeases(keyspace.fields(history, at, budget).lease, compare.lease);
    case 'value': {
      const record = isSingleKey(compare) ? keyspace.record(history, at) : keyspace.read(history, at, budget);
      budget.spend(recordCost(record));
      return compareBytes(decodeKeyValue(record, history.mainAt(at)).value, compare.value);
    }
  }
}

function holdsForMissingKey(compare: Compare): boolean {
  switch (compare.target) {
    case 'version':
      return holds(compare.result, -compare.version);
    case 'create':
      return holds(compare.result, -compare.createRevision);
    case 'mod':
      return holds(compare.result, -compare.modRevision);
    case 'lease':
      return holds(compare.result, orderOfLeases(0n, compare.lease));
    case 'value':
      // Every value comparison fails for a missing key, even 'not-equal' (etcd's applyCompare).
      return false;
  }
}

function orderOfLeases(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function holds(result: CompareResult, order: number): boolean {
  switch (result) {
    case 'equal':
      return order === 0;
    case 'not-equal':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
  }
}
