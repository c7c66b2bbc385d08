import { isMap, listOf, textOf } from '../json.ts';
import type { JsonMap } from '../json.ts';

/**
 * Finds what the items of a list were before an update: only lists of type `map` say which is which, by their keys. The
 * function returns undefined for an item that is new.
 */
export function oldItems(schema: JsonMap, old: unknown): (item: unknown) => unknown {
  if (schema['x-kubernetes-list-type'] !== 'map' || !Array.isArray(old)) return () => undefined;
  const keys = listOf(schema['x-kubernetes-list-map-keys']).map(textOf);
  const keyOf = (item: JsonMap): string => JSON.stringify(keys.map((key) => item[key]));
  // Of items with the same keys the first counts.
  const items = new Map(
    old
      .filter(isMap)
      .toReversed()
      .map((item) => [keyOf(item), item]),
  );
  return (item) => (isMap(item) ? items.get(keyOf(item)) : undefined);
}
