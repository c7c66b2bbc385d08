import { describe, expect, it } from 'vitest';

import { mapOf } from '../../src/api/formats/json.ts';
import type { JsonMap } from '../../src/api/formats/json.ts';
import { resourceOf } from '../../src/api/custom/custom-resource.ts';
import { customSchemaV2 } from '../../src/api/openapi/custom-schema.ts';
import { v2, v3 } from '../../src/api/openapi/dialect.ts';
import type { Dialect } from '../../src/api/openapi/dialect.ts';
import { openApiV2, openApiV3Document } from '../../src/api/openapi/openapi.ts';
import type { Resource } from '../../src/api/meta/resource.ts';
import { entriesOf } from './openapi-outline.ts';

function schemasOf(resources: readonly Resource[], dialect: Dialect): JsonMap {
  const outline =
    dialect === v2 ? openApiV2(resources) : openApiV3Document(resources, 'apis/example.com/v1')!;
  return entriesOf(outline.schemas);
}

it('reduces a custom resource schema to what OpenAPI v2 clients support', () => {
  const text = { type: 'string' };
  expect(
    customSchemaV2({
      type: 'object',
      required: ['size', 'lid'],
      anyOf: [{ required: ['lid'] }],
      properties: {
        size: { type: 'integer', minimum: 1 },
        lid: { ...text, nullable: true },
        list: { type: 'array', items: { ...text, not: { enum: ['a'] } } },
        free: { type: 'array', items: text, 'x-kubernetes-preserve-unknown-fields': true },
        map: { type: 'object', additionalProperties: { ...text, nullable: true } },
      },
    }),
  ).toEqual({
    type: 'object',
    required: ['size'],
    properties: {
      size: { type: 'integer', minimum: 1 },
      lid: {},
      list: { type: 'array', items: text },
      free: { 'x-kubernetes-preserve-unknown-fields': true },
      map: { type: 'object', additionalProperties: {} },
    },
  });
});

describe('the components of a custom resource', () => {
  const componentsOf = (openAPIV3Schema: JsonMap, dialect: Dialect, kind = 'Box'): JsonMap => {
    const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
    const versions = [{ name: 'v1', storage: true, schema: { openAPIV3Schema }, subresources: { scale } }];
    const spec = { group: 'example.com', names: { plural: 'boxes', kind }, versions };
    return schemasOf([resourceOf({ spec }, 'v1')], dialect);
  };
  const boxOf = (schema: JsonMap, dialect: Dialect): JsonMap =>
    mapOf(componentsOf(schema, dialect)['com.example.v1.Box']);
  const holding = (part: JsonMap): JsonMap => ({ type: 'object', properties: { part } });

  it('omit properties in v2 where unknown fields are preserved, because kubectl would reject the unlisted ones', () => {
    const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
    expect(boxOf(open, v2)).not.toHaveProperty('properties');
    expect(boxOf(open, v3)).toHaveProperty('properties.metadata');
    expect(boxOf(holding(open), v2)).not.toHaveProperty('properties.part.type');
  });

  it('have only a type and a kind in v2 if the root preserves unknown fields', () => {
    const open = { description: 'A box.', type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
    expect(boxOf(open, v2)).toEqual({
      type: 'object',
      'x-kubernetes-group-version-kind': [{ group: 'example.com', kind: 'Box', version: 'v1' }],
    });
  });

  it('describe the common fields with the phrases that the conformance suite matches', () => {
    const components = componentsOf(holding({ type: 'string' }), v3);
    const { apiVersion, metadata } = components['com.example.v1.Box'].properties;
    const { creationTimestamp } = components['io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta'].properties;
    expect(apiVersion.description).toContain('APIVersion defines');
    expect(metadata.description).toContain("Standard object's metadata");
    expect(creationTimestamp.description).toContain('CreationTimestamp is a timestamp');
  });

  it('have defaults in v3 only', () => {
    const schema = holding({ type: 'string', default: '\x7f' });
    expect(boxOf(schema, v2)).not.toHaveProperty('properties.part.default');
    expect(boxOf(schema, v3)).toHaveProperty('properties.part.default');
  });

  it.each([v2, v3])('give embedded resources their kind and metadata', (dialect) => {
    const items = { ...holding({ type: 'string' }), 'x-kubernetes-embedded-resource': true };
    const box = boxOf(holding({ type: 'array', items }), dialect);
    expect(box).toHaveProperty('properties.part.items.required', ['kind', 'apiVersion']);
    expect(box).toHaveProperty('properties.part.items.properties.metadata');
  });

  it('drop example and externalDocs, but keep properties with those names', () => {
    const docs = { example: 'a', externalDocs: { url: 'https://example.com' } };
    const schema = (more: JsonMap): JsonMap => ({
      ...more,
      properties: { example: { type: 'string', ...more, oneOf: [{ pattern: 'a', ...more }] } },
    });
    expect(mapOf(boxOf(holding(schema(docs)), v3)['properties'])['part']).toEqual(schema({}));
  });

  it('expand int-or-string to anyOf in v3, without duplicating it', () => {
    const either = { 'x-kubernetes-int-or-string': true };
    const both = { anyOf: [{ type: 'integer' }, { type: 'string' }] };
    const own = { ...either, anyOf: [{ minimum: 1 }] };
    const shown = (part: JsonMap, dialect = v3): unknown =>
      mapOf(boxOf(holding(part), dialect)['properties'])['part'];
    expect(shown(either)).toEqual({ ...either, ...both });
    expect(shown(own)).toEqual({ ...own, allOf: [both] });
    expect(shown({ ...either, allOf: [both] })).toEqual({ ...either, allOf: [both] });
    expect(shown(either, v2)).toEqual(either);
  });

  it.each([v2, v3])('list the selectable fields', (dialect) => {
    const versions = [{ name: 'v1', selectableFields: [{ jsonPath: '.spec.size' }] }];
    const spec = { group: 'example.com', names: { plural: 'boxes', kind: 'Box' }, versions };
    const fields = { 'x-kubernetes-selectable-fields': [{ fieldPath: 'spec.size' }] };
    expect(schemasOf([resourceOf({ spec }, 'v1')], dialect)).toMatchObject({
      'com.example.v1.Box': fields,
      'com.example.v1.BoxList': fields,
    });
  });

  it('include the autoscaling Scale type even if the custom kind is named Scale', () => {
    expect(componentsOf({ type: 'object' }, v3, 'Scale')).toHaveProperty(['io.k8s.api.autoscaling.v1.Scale']);
  });
});
