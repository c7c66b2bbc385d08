import { beforeAll, describe, expect, it } from 'vitest';

import { nestingMax } from '../../../src/api/formats/nesting.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { Harness } from '../harness.ts';

/**
 * Deeply nested but well-formed input. Whatever the decoders accept, the rest of the server must be able to
 * traverse.
 */

let api: Harness;
beforeAll(async () => void (api = await Harness.start()));

const revisions = '/apis/apps/v1/namespaces/default/controllerrevisions';
const nested = (depth: number): string => `${'{"a":'.repeat(depth)}1${'}'.repeat(depth)}`;
const revision = (data: string): string =>
  `{"apiVersion":"apps/v1","kind":"ControllerRevision","metadata":{"name":"r"},"revision":1,"data":${data}}`;

async function send(method: string, path: string, type: string, text: string): Promise<number> {
  const headers = { 'content-type': `application/${type}`, accept: 'application/yaml' };
  return (
    await api.respond(method, `${path}?dryRun=All&fieldManager=test`, undefined, {
      headers,
      raw: encodeUtf8(text),
    })
  ).status;
}

describe.each([nestingMax - 10, nestingMax + 10, 3000, 50_000])('%i levels', (depth) => {
  const isWithinLimit = depth < nestingMax;

  it.each([
    ['JSON', 'POST', revisions, 'json', revision(nested(depth))],
    ['YAML', 'POST', revisions, 'yaml', revision(nested(depth))],
    [
      'YAML without brackets',
      'POST',
      revisions,
      'yaml',
      `metadata: {name: r}\ndata:\n a:\n  ${'- '.repeat(depth)}1\nrevision: 1`,
    ],
    ['an apply', 'PATCH', `${revisions}/r`, 'apply-patch+yaml', revision(nested(depth))],
  ])('of %s', async (_, method, path, type, text) => {
    expect(await send(method, path, type, text)).toBe(isWithinLimit ? 201 : 400);
  });

  it.each(['merge-patch+json', 'strategic-merge-patch+json'])('of a %s', async (type) => {
    expect(await send('PATCH', '/api/v1/namespaces/default', type, nested(depth))).toBe(
      isWithinLimit ? 200 : 400,
    );
  });

  it('inside of a Secret', async () => {
    const secret = {
      metadata: { name: 's' },
      type: 'kubernetes.io/dockercfg',
      stringData: { '.dockercfg': nested(depth) },
    };
    expect(await send('POST', '/api/v1/namespaces/default/secrets', 'json', JSON.stringify(secret))).toBe(
      isWithinLimit ? 201 : 422,
    );
  });

  it('of a schema', async () => {
    const list = `${'{"type":"array","items":'.repeat(depth)}{"type":"string"}${'}'.repeat(depth)}`;
    const version = `{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","properties":{"a":${list}}}}}`;
    const definition = `{"metadata":{"name":"wells.a.test"},"spec":{"group":"a.test","scope":"Cluster","names":{"kind":"Well","plural":"wells"},"versions":[${version}]}}`;
    expect(
      await send('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', 'json', definition),
    ).toBe(isWithinLimit ? 201 : 400);
  });
});

it('rejects a patch that doubles its depth with each operation', async () => {
  const copies = Array.from({ length: 16 }, (_, step) => ({
    op: 'copy',
    from: '/a',
    path: '/a'.repeat(2 ** step + 1),
  }));
  const patch = JSON.stringify([{ op: 'add', path: '/a', value: { a: 1 } }, ...copies]);
  expect(await send('PATCH', '/api/v1/namespaces/default', 'json-patch+json', patch)).toBe(422);
});

it.each([
  ['is undefined', 'data: *nobody'],
  ['refers to itself', 'data: &self { a: *self }'],
  ['merges a number', 'a: &one 1\ndata: { <<: *one }'],
  ['multiplies', `a: &a [1]\nb: &b [${'*a,'.repeat(500)}]\ndata: [${'*b,'.repeat(500)}]`],
])('rejects an alias that %s', async (_, text) => {
  expect(await send('POST', revisions, 'yaml', text)).toBe(400);
});

it.each([
  ['a long sum', `${'1 + '.repeat(390)}1 > 0`, 201],
  ['a long path', `object${'.a'.repeat(790)} == 1`, 201],
  ['many parentheses', `${'('.repeat(245)}true${')'.repeat(245)}`, 201],
  ['an excessively long sum', `${'1 + '.repeat(20_000)}1 > 0`, 422],
  ['an excessively long path', `object${'.a'.repeat(20_000)} == 1`, 422],
  ['an excessively nested pattern', `'a'.matches('${'('.repeat(20_000)}a${')'.repeat(20_000)}')`, 422],
])('handles %s in CEL', async (_, expression, status) => {
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['pods'] }];
  const policy = {
    metadata: { name: 'p' },
    spec: { matchConstraints: { resourceRules }, validations: [{ expression }] },
  };
  expect(
    await send(
      'POST',
      '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies',
      'json',
      JSON.stringify(policy),
    ),
  ).toBe(status);
});
