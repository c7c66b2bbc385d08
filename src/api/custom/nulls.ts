import { copyMap, isMap, mapOf, setOwn } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';

/**
 * Treats null in a non-nullable field as absent: the field gets its default, or is removed if it has none.
 * With `keepsInvalid`, it stays instead of being removed. Unchanged values are not copied.
 */
export function withoutNulls(object: JsonMap, schema: JsonMap, keepsInvalid = false): JsonMap {
  const properties = mapOf(schema['properties']);
  let kept: Record<string, unknown> | undefined;
  for (const key of Object.keys(object)) {
    const value = object[key];
    const inner = Object.hasOwn(properties, key) ? properties[key] : schema['additionalProperties'];
    if (value === null && isMap(inner) && inner['nullable'] !== true && inner['default'] === undefined) {
      if (!keepsInvalid) delete (kept ??= copyMap(object))[key];
      continue;
    }
    const next = isMap(inner) ? valueWithoutNulls(value, inner, keepsInvalid) : value;
    if (next !== value) setOwn((kept ??= copyMap(object)), key, next);
  }
  return kept ?? object;
}

function valueWithoutNulls(value: unknown, schema: JsonMap, keepsInvalid: boolean): unknown {
  if (value === null && schema['nullable'] !== true) return schema['default'] ?? null;
  if (isMap(value)) return withoutNulls(value, schema, keepsInvalid);
  const { items } = schema;
  if (!Array.isArray(value) || !isMap(items)) return value;
  const list = value.map((item) => valueWithoutNulls(item, items, keepsInvalid));
  return list.some((item, index) => item !== value[index]) ? list : value;
}
