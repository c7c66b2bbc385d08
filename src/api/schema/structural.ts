import { isMap, listOf, mapOf, textOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { charge } from '../validation/work-budget.ts';
import { structNamed } from './library.ts';
import { makeStruct } from './schema.ts';
import type { Field, FieldType, Scalar, Struct } from './schema.ts';

/**
 * Builds the type of a custom resource from the openAPIV3Schema of its definition. The schema must be
 * structural, which validation of the definition guarantees. Constraints other than types are left to
 * validation. Every field is optional, because custom objects have no implicit zero values.
 */
export function structFromOpenApi(schema: JsonMap, name: string): Struct {
  return objectStruct(schema, name, true);
}

/**
 * Builds the struct for `type: object` with properties. With `isKind`, it includes apiVersion, kind and
 * metadata.
 */
function objectStruct(schema: JsonMap, name: string, isKind: boolean): Struct {
  const own = Object.entries(mapOf(schema['properties'])).filter(
    ([key]) => !isKind || !typeMetaFields.has(key),
  );
  const required = new Set(listOf(schema['required']));
  // Charged because validating a definition rebuilds this struct for each enclosing default.
  charge((own.length + required.size) * workPerField);
  const fields: Omit<Field, 'index'>[] = isKind
    ? structNamed('meta/v1.PartialObjectMetadata').fields.filter((field) => typeMetaFields.has(field.name))
    : [];
  for (const [key, value] of own) {
    fields.push(fieldOf(key, mapOf(value), required.has(key), `${name}.${key}`));
  }
  return makeStruct(
    name,
    fields.map((field, index) => ({ ...field, index })),
    {
      parts: [],
      structType: schema['x-kubernetes-map-type'] === 'atomic' ? 'atomic' : undefined,
      keepsUnknown:
        schema['x-kubernetes-preserve-unknown-fields'] === true || schema['additionalProperties'] === true,
      embedded: isKind,
    },
  );
}

const workPerField = 2;
const typeMetaFields: ReadonlySet<string> = new Set(['apiVersion', 'kind', 'metadata']);

function fieldOf(name: string, schema: JsonMap, required: boolean, path: string): Omit<Field, 'index'> {
  return {
    name,
    always: false,
    type: typeOf(schema, path),
    pointer: true,
    omitEmpty: true,
    omitZero: false,
    required,
    nullable: schema['nullable'] === true,
    ...(Object.hasOwn(schema, 'default') ? { default: schema['default'] } : {}),
    patchStrategies: [],
    discriminator: false,
    rules: [],
  };
}

function typeOf(schema: JsonMap, path: string): FieldType {
  if (schema['x-kubernetes-int-or-string'] === true) return { kind: 'scalar', scalar: 'IntOrString' };
  const hasProperties = Object.keys(mapOf(schema['properties'])).length > 0;
  if (hasProperties && textOf(schema['type']) === '') {
    // The properties apply only if the value is an object. Walkers ignore a variant of any other type.
    const object = { kind: 'struct', name: path, struct: objectStruct(schema, path, false) } as const;
    return { kind: 'variant', name: path, form: 'object|any', object };
  }
  switch (schema['type']) {
    case 'array':
      return {
        kind: 'list',
        element: typeOf(itemsOf(schema), `${path}[]`),
        ...(textOf(schema['x-kubernetes-list-type']) === ''
          ? {}
          : { listType: textOf(schema['x-kubernetes-list-type']) }),
        listMapKeys: listOf(schema['x-kubernetes-list-map-keys']).map(textOf),
      };
    case 'object': {
      const additional = schema['additionalProperties'];
      // With `additionalProperties: false`, extra fields are not pruned, so that validation rejects them.
      if (!hasProperties && (isMap(additional) || typeof additional === 'boolean')) {
        return {
          kind: 'map',
          element: isMap(additional) ? typeOf(additional, `${path}{}`) : { kind: 'scalar', scalar: 'any' },
          ...(schema['x-kubernetes-map-type'] === 'atomic' ? { mapType: 'atomic' } : {}),
        };
      }
      const isEmbedded = schema['x-kubernetes-embedded-resource'] === true;
      return { kind: 'struct', name: path, struct: objectStruct(schema, path, isEmbedded) };
    }
    default:
      return { kind: 'scalar', scalar: scalarOf(schema) };
  }
}

/** Returns the item schema of a list, which inherits x-kubernetes-preserve-unknown-fields. */
function itemsOf(list: JsonMap): JsonMap {
  const keeps = 'x-kubernetes-preserve-unknown-fields';
  return list[keeps] === true ? { ...mapOf(list['items']), [keeps]: true } : mapOf(list['items']);
}

function scalarOf(schema: JsonMap): Scalar {
  switch (schema['type']) {
    case 'string':
      return 'string';
    case 'boolean':
      return 'bool';
    case 'integer':
      return schema['format'] === 'int32' ? 'int32' : 'int64';
    case 'number':
      return 'float64';
    default:
      return 'any';
  }
}
