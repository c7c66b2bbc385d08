import { isMap } from '../formats/json.ts';
import { isJsonNumber } from '../formats/large-integers.ts';
import type { FieldType, ScalarType, Struct } from './schema.ts';

/**
 * Returns the error that Go's unstructured converter would report for `value`, or undefined if it has no
 * specific one. Schema-driven merges go through that converter, while everything else is decoded from JSON.
 */
export function conversionProblem(value: unknown, struct: Struct): string | undefined {
  if (!isMap(value)) return value === null ? undefined : `cannot restore struct from: ${goKindOf(value)}`;
  for (const { name, type } of struct.fields) {
    const problem = problemOf(value[name], type);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function problemOf(value: unknown, type: FieldType): string | undefined {
  if (value === undefined || value === null) return undefined;
  switch (type.kind) {
    case 'scalar':
      return scalarProblem(value, type);
    case 'struct':
      return conversionProblem(value, type.struct);
    case 'variant':
      return undefined;
    case 'map':
      if (!isMap(value)) return `cannot restore map from ${goKindOf(value)}`;
      return firstProblem(Object.values(value), type.element);
    case 'list':
      if (!Array.isArray(value)) return `cannot restore slice from ${goKindOf(value)}`;
      return firstProblem(value, type.element);
  }
}

function firstProblem(values: readonly unknown[], type: FieldType): string | undefined {
  for (const value of values) {
    const problem = problemOf(value, type);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function scalarProblem(value: unknown, { scalar, name }: ScalarType): string | undefined {
  switch (scalar) {
    case 'string':
      if (typeof value === 'string') return undefined;
      // Go could convert an integer to a rune string, but the converter forbids it.
      return goKindOf(value) === 'int64'
        ? `cannot convert int64 to ${name ?? 'string'}`
        : 'unrecognized type: string';
    case 'bool':
      return typeof value === 'boolean' ? undefined : 'unrecognized type: bool';
    case 'int32':
    case 'int64':
      if (!isJsonNumber(value)) return `unrecognized type: ${scalar}`;
      return goKindOf(value) === 'int64' ? undefined : `cannot convert float64 to ${scalar}`;
    case 'float64':
      return isJsonNumber(value) ? undefined : 'unrecognized type: float64';
    default:
      return undefined;
  }
}

/** Returns the type of a decoded JSON value as Go's %T prints it. */
export function goTypeOf(value: unknown): string {
  if (Array.isArray(value)) return '[]interface {}';
  return isMap(value) ? 'map[string]interface {}' : goKindOf(value);
}

function goKindOf(value: unknown): string {
  if (Array.isArray(value)) return 'slice';
  if (isMap(value)) return 'map';
  if (isJsonNumber(value)) return Number.isInteger(Number(value)) ? 'int64' : 'float64';
  return typeof value === 'boolean' ? 'bool' : 'string';
}
