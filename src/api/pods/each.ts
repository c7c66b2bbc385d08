import { mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/** Calls `check` with each object in a list and its path. Does nothing if `list` is not a list. */
export function eachAt(
  list: unknown,
  path: string,
  check: (item: JsonMap, path: string, index: number) => void,
): void {
  if (!Array.isArray(list)) return;
  for (let index = 0; index < list.length; index++) check(mapOf(list[index]), `${path}[${index}]`, index);
}
