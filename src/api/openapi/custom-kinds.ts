import { equalJson, isMap, listOf, mapOf } from '../formats/json.ts';
import type { JsonMap } from '../formats/json.ts';
import { listKindOf } from '../meta/resource.ts';
import type { ServedResource } from '../meta/resource.ts';
import { typeName } from '../schema/schema.ts';
import { descriptionOf } from './descriptions.ts';
import { refTo } from './dialect.ts';
import type { Dialect } from './dialect.ts';
import { componentName } from './names.ts';

/** Returns the names of the components that `customKinds` builds. A built-in resource has none. */
export function customKindNames(resource: ServedResource): readonly string[] {
  const { group, version, kind, isCustom } = resource;
  if (isCustom !== true) return [];
  return [kind, listKindOf(resource)].map((one) => componentName(typeName(group, version, one)));
}

/**
 * Returns the named schema components of a custom resource and its list: the definition's schema plus the
 * standard metadata fields.
 */
export function customKinds(
  resource: ServedResource,
  dialect: Dialect,
): readonly (readonly [string, JsonMap])[] {
  const { group, version, kind, publishedSchema = {}, selectableFields = [] } = resource;
  const name = typeName(group, version, kind);
  const listKind = listKindOf(resource);
  const fields = selectableFields.map((fieldPath) => ({ fieldPath }));
  const selectable = fields.length > 0 && { 'x-kubernetes-selectable-fields': fields };
  const object = {
    type: 'object',
    ...dialect.custom(
      withProperties(completeSchema(publishedSchema, dialect), metaOf('ObjectMeta', dialect)),
    ),
    'x-kubernetes-group-version-kind': [{ group, kind, version }],
    ...selectable,
  };
  const list = {
    type: 'object',
    required: ['items'],
    properties: {
      ...metaOf('ListMeta', dialect),
      items: { ...descriptionField('.items'), type: 'array', items: refTo(name, dialect) },
    },
    'x-kubernetes-group-version-kind': [{ group, kind: listKind, version }],
    ...selectable,
  };
  return [
    [componentName(name), object],
    [componentName(typeName(group, version, listKind)), list],
  ];
}

/**
 * Removes examples and external docs, and makes explicit what the Kubernetes extensions imply. Validating
 * clients would otherwise reject the schema or valid objects.
 */
function completeSchema(given: JsonMap, dialect: Dialect): JsonMap {
  const { example: _example, externalDocs: _link, ...schema } = given;
  const { properties, required } = schema;
  const complete = (part: unknown): JsonMap => completeSchema(mapOf(part), dialect);
  const own: Record<string, unknown> =
    schema['x-kubernetes-int-or-string'] === true ? withBothTypes(schema) : schema;
  if (isMap(properties)) {
    own['properties'] = Object.fromEntries(
      Object.entries(properties).map(([name, part]) => [name, complete(part)]),
    );
  }
  for (const key of ['items', 'additionalProperties', 'not', 'allOf', 'anyOf', 'oneOf']) {
    const part = own[key];
    if (isMap(part)) own[key] = complete(part);
    else if (Array.isArray(part)) own[key] = part.map(complete);
  }
  if (schema['x-kubernetes-embedded-resource'] !== true) return own;
  return {
    ...withProperties(own, metaOf('ObjectMeta', dialect)),
    required: [...new Set([...listOf(required), 'kind', 'apiVersion'])],
  };
}

const bothTypes = [{ type: 'integer' }, { type: 'string' }];

/**
 * Expresses int-or-string in standard OpenAPI: as `anyOf`, or as the first item of `allOf` if `anyOf` is in
 * use.
 */
function withBothTypes(schema: JsonMap): JsonMap {
  const [anyOf, allOf] = [listOf(schema['anyOf']), listOf(schema['allOf'])];
  if (equalJson(anyOf, bothTypes) || equalJson(mapOf(allOf[0])['anyOf'], bothTypes)) return schema;
  return {
    ...schema,
    ...(anyOf.length === 0 ? { anyOf: bothTypes } : { allOf: [{ anyOf: bothTypes }, ...allOf] }),
  };
}

function withProperties(schema: JsonMap, more: JsonMap): JsonMap {
  return { ...schema, properties: { ...mapOf(schema['properties']), ...more } };
}

function metaOf(metadata: 'ObjectMeta' | 'ListMeta', dialect: Dialect): JsonMap {
  return {
    apiVersion: { ...descriptionField('.apiVersion'), type: 'string' },
    kind: { ...descriptionField('.kind'), type: 'string' },
    metadata: dialect.annotated(refTo(`meta/v1.${metadata}`, dialect), descriptionField('.metadata')),
  };
}

function descriptionField(path: string): JsonMap {
  return { description: descriptionOf(path) };
}
