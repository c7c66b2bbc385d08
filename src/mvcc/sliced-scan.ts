import type { BackendReader } from './backend.ts';
import type { Change } from './key-index.ts';

/**
 * Visits one slice of the records from `from` up to, but excluding, revision `endMain`. `visit` returns the
 * cost of a record, and the slice ends once the costs reach `costMax`. It may end inside a revision, because
 * a single delete of a prefix can hold a record for every key of the store.
 *
 * @returns where the next slice starts, or undefined if no record is left
 */
export function scanSlice(
  reader: BackendReader,
  from: Change,
  endMain: number,
  costMax: number,
  visit: (main: number, sub: number, record: Uint8Array) => number,
): Change | undefined {
  let cost = 0;
  let next: Change | undefined;
  const visitWithinBudget = (main: number, sub: number, record: Uint8Array): boolean => {
    // `fromSub` is optional, so a backend may ignore it.
    if (main === from.main && sub < from.sub) return true;
    if (cost >= costMax) next = { main, sub };
    else cost += visit(main, sub, record);
    return next === undefined;
  };
  reader.scan(from.main, endMain, visitWithinBudget, from.sub);
  return next;
}

/** Returns the position of the first record of revision `main`. */
export function startOf(main: number): Change {
  return { main, sub: 0 };
}
