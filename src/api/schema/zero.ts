import { isMap } from '../formats/json.ts';
import type { Field, FieldType, Struct } from './schema.ts';

/** Go zero values, and helpers that assemble canonical objects from field values. */

/** Returns the Go zero value of a type. */
export function zeroOf(type: FieldType): unknown {
  switch (type.kind) {
    case 'struct':
      return fromSlots(type.struct, []);
    case 'list':
    case 'map':
      return null;
    case 'variant':
      return type.form === 'object|bool' ? false : null;
    case 'scalar':
      switch (type.scalar) {
        case 'string':
          return '';
        case 'bool':
          return false;
        case 'int32':
        case 'int64':
        case 'float64':
        case 'IntOrString':
          return 0;
        case 'Quantity':
          return '0';
        default:
          return null;
      }
  }
}

/**
 * Returns the default that OpenAPI publishes for a field: the declared one, or Go's zero value if the field
 * is always present.
 */
export function publishedDefault({ type, pointer, omitEmpty, default: declared }: Field): unknown {
  if (declared !== undefined || pointer) return declared;
  return omitEmpty && type.kind !== 'struct' ? undefined : publishedZero(type);
}

/** Returns the default that OpenAPI publishes for an element of a list or map. */
export function publishedZero(type: FieldType): unknown {
  if (type.kind === 'struct') return {};
  return type.kind === 'scalar' && plainScalars.has(type.scalar) ? zeroOf(type) : undefined;
}

const plainScalars: ReadonlySet<string> = new Set(['string', 'bool', 'int32', 'int64', 'float64']);

/** Builds a canonical object from field values by index. Undefined means absent. */
export function fromSlots(struct: Struct, slots: readonly unknown[]): Record<string, unknown> {
  const result: Record<string, unknown> = {};
  const { fields } = struct;
  for (let index = 0; index < fields.length; index++) {
    const field = fields[index]!;
    const value = slots[index] ?? (field.always ? absentValue(field) : undefined);
    if (value !== undefined) result[field.name] = value;
  }
  return result;
}

/** Returns the JSON value of an unset field that is always serialized. */
export function absentValue(field: Field): unknown {
  return field.pointer ? null : zeroOf(field.type);
}

/** Reports whether omitempty or omitzero omits this value, for a field that is not always serialized. */
export function isOmitted(field: Field, value: unknown): boolean {
  if (field.pointer) return false;
  switch (field.type.kind) {
    case 'list':
      return Array.isArray(value) && value.length === 0;
    case 'map':
    case 'struct':
    case 'variant':
      return isMap(value) && isEmpty(value);
    case 'scalar':
      return value === '' || value === 0 || value === false || value === null;
  }
}

function isEmpty(map: object): boolean {
  for (const _ in map) return false;
  return true;
}

/** Reports whether keys are in code-unit order, as Go serializes maps. */
function isSorted(keys: readonly string[], from: number): boolean {
  for (let i = from; i < keys.length; i++) if (keys[i - 1]! > keys[i]!) return false;
  return true;
}

/**
 * Like `isSorted`, but skips integer-like keys, which JavaScript always enumerates first in numeric order.
 */
export function isSortedMap(keys: readonly string[]): boolean {
  let from = 0;
  while (from < keys.length && listIndex.test(keys[from]!)) from++;
  return isSorted(keys, from + 1);
}

const listIndex = /^(?:0|[1-9]\d{0,9})$/;
