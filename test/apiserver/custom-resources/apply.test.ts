import { expect, it } from 'vitest';

import { Harness, type TestResponse, type Json } from '../harness.ts';
import { settle } from '../test-platform.ts';
import { applyCases, runApplyCase } from './apply-cases.ts';
import { anything, causesOf, embedded, object, odd, odds, serving, text, version } from './odd-kind.ts';

function apply(h: Harness, manager: string, spec: Json): Promise<TestResponse> {
  const headers = { 'content-type': 'application/apply-patch+yaml' };
  return h.call('PATCH', `${odds}/a?fieldManager=${manager}`, odd(spec), { headers });
}

it.for(applyCases)('responds like kube-apiserver to $name', async (one) => {
  const h = await Harness.start();
  const outcomes = await runApplyCase(
    one,
    async (method, path, body, headers) => {
      const { status, json } = await h.call(method, path, body, { headers });
      return { status, body: json };
    },
    () => settle(),
  );
  expect(outcomes).toEqual(one.outcomes);
});

it('lets managers share a map whose schema preserves unknown fields', async () => {
  const h = await serving(version({ values: anything }));
  await apply(h, 'one', { values: { a: 1 } });
  expect((await apply(h, 'other', { values: { b: 2 } })).json['spec']).toEqual({ values: { a: 1, b: 2 } });
});

it('reports a conflict when a map replaces a leaf, and does not let null replace a map', async () => {
  const h = await serving(version({ values: { type: 'object', ...anything } }));
  const values = { leaf: 1, map: { a: 1 } };
  await apply(h, 'one', { values });
  expect(causesOf(await apply(h, 'other', { values: { leaf: { a: 1 } } }))).toEqual([
    '.spec.values.leaf: conflict with "one"',
  ]);
  expect((await apply(h, 'other', { values: { map: null } })).json['spec']).toEqual({ values });
});

it('prunes unknown fields that are applied to an object without properties or inside an open one', async () => {
  const open = object({ inner: object({ a: text }), embedded }, anything);
  const h = await serving(version({ bare: { type: 'object' }, open }));
  const { json } = await apply(h, 'one', { bare: { stray: 1 }, open: { inner: { stray: 1 } } });
  expect(json['spec']).toEqual({ bare: {}, open: { inner: {} } });
  expect(causesOf(await apply(h, 'one', { open: { embedded: { metadata: { stray: 1 } } } }))).toEqual([
    expect.stringContaining('.spec.open.embedded.metadata.stray: field not declared in schema'),
  ]);
});
