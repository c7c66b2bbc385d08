import type { KeyHistory } from './key-index.ts';
import type { Keyspace } from './keyspace.ts';
import type { Budget } from './slices.ts';
import type { RangeRequest } from './types.ts';

/** Returns the maximum number of kvs in the result. */
export function limitOf({ limit = 0 }: RangeRequest): number {
  return limit > 0 ? limit : Infinity;
}

/** Reports whether the result is in key order, so that it needs no sorting. */
export function isInKeyOrder({ sort }: RangeRequest): boolean {
  return sort === undefined || (sort.target === 'key' && sort.order !== 'descend');
}

/** Returns how many keys are sorted, counted in key order. */
export function sortedMax(request: RangeRequest): number {
  // etcd's rangeLimit considers only the sort order. Without one, it stops just past the limit and sorts what
  // it has.
  return request.sort?.order === 'none' && !hasFilters(request) ? limitOf(request) + 1 : Infinity;
}

export function hasFilters(request: RangeRequest): boolean {
  return (
    (request.minModRevision ?? 0) !== 0 || (request.maxModRevision ?? 0) !== 0 || hasCreateFilter(request)
  );
}

function hasCreateFilter(request: RangeRequest): boolean {
  return (request.minCreateRevision ?? 0) !== 0 || (request.maxCreateRevision ?? 0) !== 0;
}

/** Applies the revision filters to a put. As on the wire, 0 means no bound. */
export function passesFilters(
  request: RangeRequest,
  keyspace: Keyspace,
  history: KeyHistory,
  at: number,
  budget: Budget,
): boolean {
  const modRevision = history.mainAt(at);
  if (modRevision < (request.minModRevision ?? 0) || modRevision > (request.maxModRevision || Infinity))
    return false;
  if (!hasCreateFilter(request)) return true;
  const { createRevision } = keyspace.fields(history, at, budget);
  return (
    createRevision >= (request.minCreateRevision ?? 0) &&
    createRevision <= (request.maxCreateRevision || Infinity)
  );
}
