import { equalJson, isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { stringifyJson } from '../formats/large-integers.ts';

/**
 * Returns a function that maps a list item to its value before the update, or to undefined for a new item.
 * Only lists of type `map` can be correlated, by their keys.
 */
export function oldItems(schema: JsonMap, old: unknown): (item: unknown) => unknown {
  if (schema['x-kubernetes-list-type'] !== 'map' || !Array.isArray(old)) return () => undefined;
  const keys = listOf(schema['x-kubernetes-list-map-keys']).map(textOf);
  const keyOf = (item: JsonMap): string => stringifyJson(keys.map((key) => item[key]));
  // If several items have the same keys, the first one wins.
  const items = new Map(
    old
      .filter(isMap)
      .toReversed()
      .map((item) => [keyOf(item), item]),
  );
  return (item) => (isMap(item) ? items.get(keyOf(item)) : undefined);
}

/** Reports whether an update left a value unchanged. The order of a list of type `map` is ignored. */
export function isUnchangedValue(schema: JsonMap, value: unknown, old: unknown): boolean {
  return equalJson(value, old) || isReordered(schema, value, old);
}

function isReordered(schema: JsonMap, value: unknown, old: unknown): boolean {
  if (Array.isArray(value) && schema['x-kubernetes-list-type'] === 'map') {
    if (!Array.isArray(old) || value.length !== old.length) return false;
    const before = oldItems(schema, old);
    return value.every((item) => isReordered(mapOf(schema['items']), item, before(item)));
  }
  if (!isMap(value) || !isMap(old)) return equalJson(value, old);
  const keys = Object.keys(value);
  const properties = mapOf(schema['properties']);
  const schemaOf = (key: string): JsonMap => mapOf(properties[key] ?? schema['additionalProperties']);
  return (
    keys.length === Object.keys(old).length &&
    keys.every((key) => Object.hasOwn(old, key) && isReordered(schemaOf(key), value[key], old[key]))
  );
}
