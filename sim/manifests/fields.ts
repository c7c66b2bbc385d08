/** Reads and removes nested fields of objects that may not have been validated. */

import { isMap, listOf, mapOf } from '../../src/api/formats/json.ts';
import type { YamlPath } from '../../src/api/yaml/node.ts';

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

/** Returns the strings in a value, at any depth, whose field matches `fields`. */
export function stringsAt(value: unknown, fields: RegExp, field = ''): readonly string[] {
  if (typeof value === 'string') return fields.test(field) ? [value] : [];
  return Object.entries(value ?? {}).flatMap(([key, item]) =>
    stringsAt(item, fields, Array.isArray(value) ? field : key),
  );
}

/** Formats a path, such as `timeline[0].crash`. */
export function formatPath(path: YamlPath): string {
  if (path.length === 0) return 'the scenario';
  return path
    .map((step) => (typeof step === 'number' ? `[${step}]` : `.${step}`))
    .join('')
    .slice(1);
}
