import type { Json } from '../meta/discovery.ts';
import { customRootSchemaV2 } from './custom-schema.ts';
import { componentName } from './names.ts';

/** The differences between OpenAPI v2 and v3. */
export interface Dialect {
  readonly refPrefix: string;
  parameter(name: string, location: 'query' | 'path', type: string): Json;
  body(
    schema: Json,
    mediaTypes: readonly string[],
  ): { readonly parameters: readonly Json[]; readonly operation: Json };
  response(description: string, schema: Json, mediaTypes: readonly string[]): Json;
  /** Adds keywords such as a description to a reference. */
  annotated(ref: Json, more: Json): Json;
  /** Converts the schema of a custom resource, which is written in OpenAPI v3. */
  custom(schema: Json): Json;
  /** Whether documents include default values. */
  readonly hasDefaults: boolean;
  readonly intOrString: Json;
}

export const v3: Dialect = {
  refPrefix: '#/components/schemas/',
  parameter: (name, location, type) => ({
    name,
    in: location,
    ...(location === 'path' ? { required: true } : {}),
    schema: { type, uniqueItems: true },
  }),
  body: (schema, mediaTypes) => ({
    parameters: [],
    operation: { requestBody: { content: contentOf(schema, mediaTypes), required: true } },
  }),
  response: (description, schema, mediaTypes) => ({ description, content: contentOf(schema, mediaTypes) }),
  // A $ref may not have sibling keywords.
  annotated: (ref, more) => ({ allOf: [ref], ...more }),
  custom: (schema) => schema,
  hasDefaults: true,
  intOrString: { format: 'int-or-string', oneOf: [{ type: 'integer' }, { type: 'string' }] },
};

export const v2: Dialect = {
  refPrefix: '#/definitions/',
  parameter: (name, location, type) => ({
    name,
    in: location,
    ...(location === 'path' ? { required: true } : {}),
    type,
    uniqueItems: true,
  }),
  body: (schema, mediaTypes) => ({
    parameters: [{ name: 'body', in: 'body', required: true, schema }],
    operation: { consumes: mediaTypes },
  }),
  response: (description, schema) => ({ description, schema }),
  annotated: (ref, more) => ({ ...ref, ...more }),
  custom: customRootSchemaV2,
  hasDefaults: false,
  intOrString: { type: 'string', format: 'int-or-string' },
};

export function refTo(type: string, dialect: Dialect): Json {
  return { $ref: dialect.refPrefix + componentName(type) };
}

function contentOf(schema: Json, mediaTypes: readonly string[]): Json {
  return Object.fromEntries(mediaTypes.map((mediaType) => [mediaType, { schema }]));
}
