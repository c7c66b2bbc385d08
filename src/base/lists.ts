/** A shared empty list, which avoids an allocation on hot paths. */
export const none: readonly never[] = [];

/**
 * Appends `item` to `list`, creating the list if needed. Pushing onto `[]` would make V8 allocate 17 slots.
 */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined) return [item];
  list.push(item);
  return list;
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}

/** Reports whether both lists have the identical items in the same order. */
export function equalItems<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((item, i) => item === b[i]);
}

/** Counts by binary search the items for which `isBefore` holds. They must precede all others. */
export function partitionPoint<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
