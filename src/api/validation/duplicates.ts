const firstIndexes = new WeakMap<readonly unknown[], ReadonlyMap<unknown, number>>();

/**
 * Reports whether the item at `index` also occurs earlier in `list`. Calling this for every item takes linear
 * time in total.
 */
export function isRepeatedAt(list: readonly unknown[], index: number): boolean {
  if (index === 0) return false;
  let first = firstIndexes.get(list);
  if (first === undefined) {
    first = new Map(list.map((item, position) => [item, position] as const).toReversed());
    firstIndexes.set(list, first);
  }
  return first.get(list[index])! < index;
}
