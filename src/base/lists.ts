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
