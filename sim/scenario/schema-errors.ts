import { Ajv, type ErrorObject, type ValidateFunction } from 'ajv';

import type { YamlPath } from '../../src/api/yaml/node.ts';
import { nearest, suggestion } from '../../src/base/nearest.ts';
import { type Schema } from '../cluster/input/schema.ts';
import { formatPath } from '../manifests/fields.ts';

/** A JSON Schema validation error with a readable message. */
export interface SchemaError {
  /** The path of the invalid value. `key` is set if one of its keys is unknown. */
  readonly path: YamlPath;
  readonly key?: string;
  /** The required key that is missing. */
  readonly missing?: string;
  readonly message: string;
}

/**
 * Converts Ajv's errors to one message per underlying problem. Requires Ajv's `verbose` and `allErrors`
 * options.
 */
export function schemaErrors(errors: readonly ErrorObject[]): readonly SchemaError[] {
  // An `if` error only indicates that there are nested errors.
  const found = errors.filter(({ keyword }) => keyword !== 'if').map(schemaError);
  // Do not also report a misspelt key as missing.
  const misspelt = ({ path, missing }: SchemaError): boolean =>
    missing !== undefined &&
    found.some((one) => {
      return (
        one.key !== undefined &&
        nearest(one.key, [missing]) === missing &&
        formatPath(one.path) === formatPath(path)
      );
    });
  return found.filter((error) => !misspelt(error));
}

function schemaError(error: ErrorObject): SchemaError {
  const path = error.instancePath
    .split('/')
    .slice(1)
    .map((part) => (/^\d+$/.test(part) ? Number(part) : part.replaceAll('~1', '/').replaceAll('~0', '~')));
  const where = formatPath(path);
  const schema = (error.parentSchema ?? {}) as Schema;
  const properties = (schema['properties'] ?? {}) as Readonly<Record<string, Schema>>;
  const params = error.params as Readonly<Record<string, unknown>>;
  switch (error.keyword) {
    case 'additionalProperties': {
      const key = String(params['additionalProperty']);
      const allowed = Object.keys(properties);
      const message = `unknown key ${key} in ${where}; expected one of ${allowed.join(', ')}${suggestion(key, allowed)}`;
      return { path, key, message };
    }
    case 'required': {
      const key = String(params['missingProperty']);
      return {
        path,
        missing: key,
        message: `${where} is missing the key ${key}; expected ${describeSchema(properties[key] ?? {})}`,
      };
    }
    case 'enum': {
      const allowed = (params['allowedValues'] as readonly unknown[]).map(String);
      const near = typeof error.data === 'string' ? suggestion(error.data, allowed) : '';
      const message = `${where} is ${formatValue(error.data)}; expected one of ${allowed.join(', ')}${near}`;
      return { path, message };
    }
    default:
      return { path, message: `${where} is ${formatValue(error.data)}; expected ${describeSchema(schema)}` };
  }
}

/** Describes the values that a schema accepts. */
function describeSchema(schema: Schema): string {
  const { description, enum: values, const: value, type, minimum, maximum } = schema;
  if (description !== undefined) return String(description);
  if (values !== undefined) return `one of ${(values as readonly string[]).join(', ')}`;
  if (value !== undefined) return String(value);
  switch (type) {
    case 'integer':
    case 'number':
      return `${type === 'integer' ? 'an integer' : 'a number'}${rangeText(minimum, maximum)}`;
    case 'boolean':
      return 'true or false';
    case 'array':
      return `a list in which each item is ${describeSchema((schema['items'] ?? {}) as Schema)}`;
    case 'object': {
      const keys = Object.keys((schema['properties'] ?? {}) as object);
      return keys.length === 0 ? 'a map' : `a map with the keys ${keys.join(', ')}`;
    }
    default:
      return 'a string';
  }
}

function rangeText(minimum: unknown, maximum: unknown): string {
  if (minimum === undefined) return '';
  return maximum === undefined
    ? ` of ${String(minimum)} or more`
    : ` from ${String(minimum)} to ${String(maximum)}`;
}

const shownCharactersMax = 60;

/** Formats a value for an error message, truncating it if it is long. */
function formatValue(value: unknown): string {
  if (value === null || value === undefined) return 'empty';
  const text = JSON.stringify(value);
  return text.length > shownCharactersMax ? `${text.slice(0, shownCharactersMax)}…` : text;
}

/**
 * Inlining and optimizing take longer than they save, because a process validates few files. So does the
 * meta-schema: compiling already rejects unknown keywords and values of the wrong type.
 */
export const compilerOptions = {
  allowUnionTypes: true,
  inlineRefs: false,
  code: { optimize: false },
  logger: false,
  meta: false,
  validateSchema: false,
} as const;

/** Returns a validator whose errors have the details that `schemaErrors` needs. */
export function compileSchema<T>(schema: object): ValidateFunction<T> {
  return new Ajv({ ...compilerOptions, allErrors: true, verbose: true }).compile<T>(schema);
}
