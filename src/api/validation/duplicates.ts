const firstPlaces = new WeakMap<readonly unknown[], ReadonlyMap<unknown, number>>();

/** Whether the item at `index` stood in `list` before. Asking that of every item takes as long as the list is, not its square. */
export function isRepeatedAt(list: readonly unknown[], index: number): boolean {
  if (index === 0) return false;
  let first = firstPlaces.get(list);
  if (first === undefined) {
    first = new Map(list.map((item, place) => [item, place] as const).toReversed());
    firstPlaces.set(list, first);
  }
  return first.get(list[index])! < index;
}
