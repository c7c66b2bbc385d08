import { isMap, listOf, mapOf } from '../json.ts';
import type { JsonMap } from '../json.ts';
import { listKindOf } from '../resource.ts';
import type { ServedResource } from '../resource.ts';
import { typeName } from '../schema/schema.ts';
import { descriptionOf } from './descriptions.ts';
import { refTo } from './dialect.ts';
import type { Dialect } from './dialect.ts';
import { componentName } from './names.ts';

/** The components of a custom resource and of its list, by name: what the definition says, with what every object has. */
export function customKinds(
  resource: ServedResource,
  dialect: Dialect,
): readonly (readonly [string, JsonMap])[] {
  const { group, version, kind, publishedSchema = {} } = resource;
  const name = typeName(group, version, kind);
  const listKind = listKindOf(resource);
  const object = {
    type: 'object',
    ...dialect.custom(withProperties(completed(publishedSchema, dialect), metaOf('ObjectMeta', dialect))),
    'x-kubernetes-group-version-kind': [{ group, kind, version }],
  };
  const list = {
    type: 'object',
    required: ['items'],
    properties: {
      ...metaOf('ListMeta', dialect),
      items: { ...about('.items'), type: 'array', items: refTo(name, dialect) },
    },
    'x-kubernetes-group-version-kind': [{ group, kind: listKind, version }],
  };
  return [
    [componentName(name), object],
    [componentName(typeName(group, version, listKind)), list],
  ];
}

/** With what embedded resources have without saying so: clients that validate would refuse it. */
function completed(schema: JsonMap, dialect: Dialect): JsonMap {
  const { properties, items, additionalProperties, required } = schema;
  const complete = (part: unknown): JsonMap => completed(mapOf(part), dialect);
  const own = {
    ...schema,
    ...(isMap(properties) && {
      properties: Object.fromEntries(
        Object.entries(properties).map(([name, part]) => [name, complete(part)]),
      ),
    }),
    ...(isMap(items) && { items: complete(items) }),
    ...(isMap(additionalProperties) && { additionalProperties: complete(additionalProperties) }),
  };
  if (schema['x-kubernetes-embedded-resource'] !== true) return own;
  return {
    ...withProperties(own, metaOf('ObjectMeta', dialect)),
    required: [...new Set([...listOf(required), 'kind', 'apiVersion'])],
  };
}

function withProperties(schema: JsonMap, more: JsonMap): JsonMap {
  return { ...schema, properties: { ...mapOf(schema['properties']), ...more } };
}

function metaOf(metadata: 'ObjectMeta' | 'ListMeta', dialect: Dialect): JsonMap {
  return {
    apiVersion: { ...about('.apiVersion'), type: 'string' },
    kind: { ...about('.kind'), type: 'string' },
    metadata: dialect.annotated(refTo(`meta/v1.${metadata}`, dialect), about('.metadata')),
  };
}

function about(path: string): JsonMap {
  return { description: descriptionOf(path) };
}
