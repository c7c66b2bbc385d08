import { describe, expect, it } from 'vitest';

import { mapOf } from '../../src/api/json.ts';
import type { JsonMap } from '../../src/api/json.ts';
import { resourceOf } from '../../src/api/custom/custom-resource.ts';
import { customSchemaV2 } from '../../src/api/openapi/custom-schema.ts';
import { v2, v3 } from '../../src/api/openapi/dialect.ts';
import type { Dialect } from '../../src/api/openapi/dialect.ts';
import { schemasOf } from '../../src/api/openapi/schemas.ts';

it('says of custom resources what clients of OpenAPI v2 can read', () => {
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

  it('name no fields in v2 where any are kept, for kubectl would refuse all others', () => {
    const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
    expect(boxOf(open, v2)).not.toHaveProperty('properties');
    expect(boxOf(open, v3)).toHaveProperty('properties.metadata');
    expect(boxOf(holding(open), v2)).not.toHaveProperty('properties.part.type');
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

  it('include the scale of a kind that is called Scale itself', () => {
    expect(componentsOf({ type: 'object' }, v3, 'Scale')).toHaveProperty(['io.k8s.api.autoscaling.v1.Scale']);
  });
});
