const firstPlaces = new WeakMap<readonly unknown[], ReadonlyMap<unknown, number>>();

/**
 * Reports whether the item at `index` also occurs earlier in `list`. Calling this for every item takes linear
 * time in total.
 */
export function isRepeatedAt(list: readonly unknown[], index: number): boolean {
  if (index === 0) return false;
  let first = firstPlaces.get(list);
  if (first === undefined) {
    first = new Map(list.map((item, place) => [item, place] as const).toReversed());
    firstPlaces.set(list, first);
  }
  return first.get(list[index])! < index;
}
