import { beforeAll, expect, it } from 'vitest';

import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { causesOf, definition, definitions, embedded, object, text, version } from './odd-kind.ts';

let h: Harness;
beforeAll(async () => void (h = await Harness.start()));

/** Returns the validation errors of a definition with this schema. `$` stands for the schema's path. */
async function errorsOf(openAPIV3Schema: Json): Promise<readonly string[]> {
  const body = definition([version({}, { schema: { openAPIV3Schema } })]);
  const causes = causesOf(await h.call('POST', `${definitions}?dryRun=All`, body));
  return causes.map((cause) => cause.replaceAll('spec.validation.openAPIV3Schema', '$'));
}

it.each([
  { type: 'array', items: object({ a: text }), default: [{ stray: 1 }] },
  object({ a: text }, { default: { kind: 'a' } }),
])('rejects unknown fields in the default $default', async (field) => {
  expect(await errorsOf(object({ field }))).toEqual([
    expect.stringContaining('must not have unknown fields'),
  ]);
});

it.each([
  { type: 'object', additionalProperties: text, default: { a: 'a' } },
  { ...embedded, default: { apiVersion: 'v1', kind: 'Pod', metadata: { stray: 1 } } },
  { ...embedded, properties: { metadata: { type: 'object', default: { labels: { a: 'a' } } } } },
])('accepts the default in %j', async (field) => {
  expect(await errorsOf(object({ field }))).toEqual([]);
});

it('allows a nested oneOf to name fields that the schema lacks', async () => {
  const oneOf = [{ properties: { stray: {} } }];
  expect(await errorsOf(object({ field: object({ a: text }, { oneOf }) }))).toEqual([]);
});

it('rejects validation rules in allOf', async () => {
  const allOf = [{ 'x-kubernetes-validations': [{ rule: 'true' }] }];
  expect(await errorsOf(object({ a: text }, { allOf }))).toEqual([
    '$.allOf[0].x-kubernetes-validations: Forbidden: must be empty to be structural',
  ]);
});

it('accepts an example for metadata', async () => {
  expect(await errorsOf(object({ metadata: { type: 'object', example: { name: 'a' } } }))).toEqual([]);
});

it.each([
  [
    { ...text, 'x-kubernetes-validations': [{ rule: 'true', message: ' ' }] },
    'x-kubernetes-validations[0].message: Invalid value: " ": must be non-empty if specified',
  ],
  [
    { type: 'array', 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['a'] },
    'items: Required value: must have a schema if x-kubernetes-list-type is map',
  ],
])('reports for %j: %s', async (field, error) => {
  expect(await errorsOf(object({ field }))).toContain(`$.properties[field].${error}`);
});

it('measures the length of a deprecation warning in bytes', async () => {
  const body = definition([version({}, { deprecated: true, deprecationWarning: 'é'.repeat(129) })]);
  expect(causesOf(await h.call('POST', definitions, body))).toEqual([
    expect.stringContaining('must be <= 256 characters long'),
  ]);
});

it('validates and defaults a conversion webhook like an admission webhook', async () => {
  const converting = (clientConfig: Json) => {
    const conversion = { strategy: 'Webhook', webhook: { conversionReviewVersions: ['v1'], clientConfig } };
    return h.call('POST', `${definitions}?dryRun=All`, definition([version({})], { conversion }));
  };
  const service = { namespace: 'a', name: 'b' };
  const { json } = await converting({ service });
  expect(json['spec'].conversion.webhook.clientConfig.service).toEqual({ ...service, port: 443 });
  expect(causesOf(await converting({ service: { ...service, path: '/a//b' } }))).toEqual([
    'spec.conversion.webhookClientConfig.service.path: Invalid value: "/a//b": segment[1] may not be empty',
  ]);
  expect(causesOf(await converting({ url: 'https://a/?b' }))).toEqual([
    'spec.conversion.webhookClientConfig.url: Invalid value: "b": query parameters are not permitted in the URL',
  ]);
});
