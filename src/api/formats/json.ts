import { compareStrings } from '../../base/order.ts';
import { stringifyJson } from './large-integers.ts';

/** An arbitrary JSON object. */
export type JsonMap = Readonly<Record<string, unknown>>;

export function isMap(value: unknown): value is JsonMap {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns `value` if it is a map, and otherwise an empty map. Used to read optional parts of an object. */
export function mapOf(value: unknown): JsonMap {
  return isMap(value) ? value : {};
}

/** Returns `value` if it is a list, and otherwise an empty list. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Returns `value` if it is a string, and otherwise ''. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Reports whether two JSON values are equal, ignoring the order of keys. */
export function equalJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  // Plain loops, because this runs on every write.
  if (Array.isArray(a)) {
    if (!Array.isArray(b) || a.length !== b.length) return false;
    for (let i = 0; i < a.length; i++) if (!equalJson(a[i], b[i])) return false;
    return true;
  }
  if (!isMap(a) || !isMap(b)) return false;
  // The keys are usually in the same order, which saves their lookup.
  const keys = Object.keys(b);
  let count = 0;
  for (const key in a)
    if ((key !== keys[count++] && !Object.hasOwn(b, key)) || !equalJson(a[key], b[key])) return false;
  return count === keys.length;
}

/** Sets an own property. Plain assignment would treat `__proto__` as the prototype. */
export function setOwn(map: Record<string, unknown>, key: string, value: unknown): void {
  if (key.charCodeAt(0) <= digitNine) makeSparse(map);
  if (key === '__proto__')
    Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true });
  else map[key] = value;
}

const digitNine = 0x39;
const indexMax = 2 ** 32 - 2;

/** V8 allocates 12 kB for an object with the key "1000", unless the object has ever had a very large index. */
function makeSparse(map: Record<string, unknown>): void {
  if (indexMax in map) return;
  map[indexMax] = null;
  delete map[indexMax];
}

/** Returns a shallow copy. On a large map, this is several times faster than spreading or `Object.entries`. */
export function copyMap(map: JsonMap): Record<string, unknown> {
  const copy = {};
  for (const key of Object.keys(map)) setOwn(copy, key, map[key]);
  return copy;
}

/**
 * Escapes the characters that Go's JSON encoder escapes for HTML safety. This is visible where JSON is
 * embedded in a message.
 */
export function escapeJsonLikeGo(json: string): string {
  return json.replace(/[<>&\u2028\u2029]/g, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Serializes with map keys sorted, as Go does, so that equal values produce equal text. */
export function sortedJson(value: unknown): string {
  return stringifyJson(withSortedKeys(value));
}

function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (!isMap(value)) return value;
  const keys = Object.keys(value).toSorted(compareStrings);
  const sorted = {};
  for (const key of keys) setOwn(sorted, key, withSortedKeys(value[key]));
  return sorted;
}
