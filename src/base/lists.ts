/** The empty list, for paths where making one each time would show. */
export const none: readonly never[] = [];

/** `list` with `item` behind the rest. A first push onto `[]` would make room for seventeen. */
export function appended<T>(list: T[] | undefined, item: T): T[] {
  if (list === undefined) return [item];
  list.push(item);
  return list;
}
