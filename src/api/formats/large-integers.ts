/**
 * 64-bit integers in JSON values. A JavaScript number holds 53 bits, so an int64 beyond ±(2^53 - 1) is a
 * `bigint`, and every other number is a `number`. Each value has one representation, so `===` compares them.
 *
 * A bigint occurs only where the schema allows any JSON: in custom resources, in the defaults and enums of
 * their definitions, and in raw fields such as the data of a ControllerRevision. The typed fields of built-in
 * kinds are numbers, except in the result of `restoreIntegers`. Code that serializes such values must use
 * `stringifyJson`.
 */

const int64Limit = 2n ** 63n;
const integerText = /^(?:[-+]?\d+|0x[\da-fA-F]+|0o[0-7]+)$/;

/** Returns the exact value of a JSON or YAML number literal that `Number` parses as `approximation`. */
export function exactNumber(literal: string, approximation = Number(literal)): number | bigint {
  const magnitude = Math.abs(approximation);
  if (!(magnitude > Number.MAX_SAFE_INTEGER && magnitude <= int64Limit)) return approximation;
  // A float of this size, such as 1e18, is serialized as an integer, so it would be parsed back as one.
  const exact = BigInt(integerText.test(literal) ? literal : String(approximation));
  return exact >= -int64Limit && exact < int64Limit ? exact : approximation;
}

export function isJsonNumber(value: unknown): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

export function hasBigint(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return typeof value === 'bigint';
  return Object.values(value).some(hasBigint);
}

/**
 * Returns a copy of `value` in which each rounded integer is replaced by the bigint at the same place in `exact`.
 * `onUnknown` is called for a number beyond 2^53 that `exact` does not have there.
 */
export function restoreIntegers<T>(value: T, exact: unknown, onUnknown?: (rounded: number) => void): T {
  return mapScalars(value, exact, (scalar, other) => {
    if (typeof scalar !== 'number' || Math.abs(scalar) <= Number.MAX_SAFE_INTEGER) return scalar;
    if (isJsonNumber(other) && Number(other) === scalar) return other;
    onUnknown?.(scalar);
    return scalar;
  }) as T;
}

/** The inverse of `restoreIntegers`: it rounds each bigint that `exact` has at the same place. */
export function roundIntegers<T>(value: T, exact: unknown): T {
  return mapScalars(value, exact, (scalar, other) =>
    typeof scalar === 'bigint' && scalar === other ? Number(scalar) : scalar,
  ) as T;
}

/** Copies `value`. `map` receives each scalar, and what `other` has at the same place. */
function mapScalars(
  value: unknown,
  other: unknown,
  map: (scalar: unknown, other: unknown) => unknown,
): unknown {
  if (typeof value !== 'object' || value === null) return map(value, other);
  const mapItem = (item: unknown, key: string | number): unknown =>
    mapScalars(item, typeof other === 'object' && other !== null ? Reflect.get(other, key) : undefined, map);
  return Array.isArray(value)
    ? value.map(mapItem)
    : Object.fromEntries(Object.entries(value).map(([key, item]) => [key, mapItem(item, key)]));
}

/** `JSON.stringify` that also writes bigints. Values without one take the native path. */
export function stringifyJson(value: unknown, indent?: number): string {
  try {
    return JSON.stringify(value, null, indent);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return stringifyExactly(value, ' '.repeat(indent ?? 0), indent === undefined ? '' : '\n');
  }
}

/** `lineStart` is the newline and indentation of the enclosing value; empty for compact output. */
function stringifyExactly(value: unknown, indent: string, lineStart: string): string {
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value ?? null);
  const innerStart = lineStart + indent;
  const write = (item: unknown): string => stringifyExactly(item, indent, innerStart);
  const colon = indent === '' ? ':' : ': ';
  const parts = Array.isArray(value)
    ? value.map(write)
    : Object.entries(value)
        .filter(([, item]) => item !== undefined)
        .map(([key, item]) => JSON.stringify(key) + colon + write(item));
  const body = parts.length === 0 ? '' : innerStart + parts.join(`,${innerStart}`) + lineStart;
  return Array.isArray(value) ? `[${body}]` : `{${body}}`;
}
