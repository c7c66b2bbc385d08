/** Reads and removes nested fields of objects that may not have been validated. */

import { isMap, listOf, mapOf } from '../../src/api/formats/json.ts';

/** Returns undefined for a field that is missing or null. */
export function fieldAt(value: unknown, ...path: readonly (string | number)[]): unknown {
  for (const step of path) value = typeof step === 'number' ? listOf(value)[step] : mapOf(value)[step];
  return value ?? undefined;
}

/** Returns a copy without the fields, or the value itself if it has none of them. */
export function withoutFields<T>(value: T, paths: readonly (readonly string[])[]): T {
  return paths.reduce<unknown>(withoutField, value) as T;
}

function withoutField(value: unknown, [field = '', ...rest]: readonly string[]): unknown {
  if (!isMap(value) || !Object.hasOwn(value, field)) return value;
  const { [field]: child, ...others } = value;
  if (rest.length === 0) return others;
  const changed = withoutField(child, rest);
  return changed === child ? value : { ...value, [field]: changed };
}
