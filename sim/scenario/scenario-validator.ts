import { Ajv, type ValidateFunction } from 'ajv';

import { isMap, mapOf } from '../../src/api/formats/json.ts';
import type { Schema } from '../cluster/input/schema.ts';
import type { Extensions } from './extensions/extensions.ts';
import { scenarioSchemaWith } from './scenario-schema.ts';
import { compilerOptions, compileSchema, schemaErrors, type SchemaError } from './schema-errors.ts';

type Validator = (value: unknown) => readonly SchemaError[];

/** The last validator is cached, because compiling takes longer than most swarm runs. */
let cached: { readonly key: string; readonly validate: Validator } | undefined;

/** Returns where a scenario with these extensions violates its schema. */
export function scenarioSchemaErrors(value: unknown, extensions: Extensions): readonly SchemaError[] {
  const key = JSON.stringify([[...extensions.checkers.keys()], extensions.actions, extensions.workloads]);
  if (cached?.key !== key) cached = { key, validate: validatorOf(scenarioSchemaWith(extensions)) };
  return cached.validate(value);
}

/** Only an invalid value needs the whole schema, whose compilation takes as long as loading the program. */
function validatorOf(schema: Schema): Validator {
  const isValid = compileOnDemand(schema);
  let validate: ValidateFunction | undefined;
  return (value) => {
    if (isValid(value)) return [];
    validate ??= compileSchema(schema);
    return validate(value) ? [] : schemaErrors(validate.errors ?? []);
  };
}

/** Returns a predicate that compiles the schema of each property when a value first has that property. */
export function compileOnDemand(root: Schema): (value: unknown) => boolean {
  const ajv = new Ajv({ ...compilerOptions, messages: false });
  const { definitions = {} } = root;
  const compile = (schema: Schema) => ajv.compile({ definitions, ...deferProperties(schema) });
  const validators = new Map<Schema, ValidateFunction>();
  ajv.addKeyword({
    keyword: 'deferred',
    errors: false,
    validate: (schemaOf: () => Schema, value: unknown) => {
      const schema = schemaOf();
      return validators.getOrInsertComputed(schema, () => compile(schema))(value);
    },
  });
  return compile(root);
}

/** The keywords whose value is one schema. */
const nestingKeywords = ['items', 'then', 'else'];

function deferProperties(schema: Schema): Schema {
  // The references in an extension's schema can be relative to its identifier.
  if ('$id' in schema) return schema;
  const result = { ...schema };
  for (const keyword of nestingKeywords)
    if (isMap(schema[keyword])) result[keyword] = deferProperties(schema[keyword]);
  if (Array.isArray(schema['allOf'])) result['allOf'] = schema['allOf'].map(deferProperties);
  if ('properties' in schema)
    result['properties'] = Object.fromEntries(
      // A function hides the schema from Ajv, which searches all objects for identifiers.
      Object.entries(mapOf(schema['properties'])).map(([key, inner]) => [
        key,
        isMap(inner) ? { deferred: () => inner } : inner,
      ]),
    );
  return result;
}
