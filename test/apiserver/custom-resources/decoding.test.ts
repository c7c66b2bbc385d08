import { beforeAll, describe, expect, it } from 'vitest';

import type { Harness } from '../harness.ts';
import { causesOf, embedded, object, odd, odds, serving, text, dryRunCreate, version } from './odd-kind.ts';

it('keeps an empty list as a default', async () => {
  const h = await serving(version({ names: { type: 'array', items: text, default: [] } }));
  expect((await h.must('POST', odds, odd({})))['spec']).toEqual({ names: [] });
});

it('reports the fields of a value with the wrong type as unknown', async () => {
  const item = object({ a: text });
  const h = await serving(version({ text, item, list: { type: 'array', items: item } }));
  const spec = { text: { a: 'a' }, item: [{ a: 'a' }], list: { a: 'a' } };
  expect(causesOf(await dryRunCreate(h, spec, '&fieldValidation=Strict'))).toEqual([
    '400 Odd in version "v1" cannot be handled as a Odd: strict decoding error: unknown field "spec.item[0].a", unknown field "spec.list.a", unknown field "spec.text.a"',
  ]);
});

describe('the metadata of an embedded resource', () => {
  let h: Harness;
  beforeAll(async () => void (h = await serving(version({ embedded }))));
  const having = (metadata: unknown) =>
    dryRunCreate(h, { embedded: { apiVersion: 'v1', kind: 'Pod', metadata } });

  it('is normalized like other metadata', async () => {
    const { json } = await having({ name: '', creationTimestamp: null, labels: {}, finalizers: ['plain'] });
    expect(json['spec'].embedded.metadata).toEqual({ finalizers: ['plain'] });
  });

  it('must match the ObjectMeta schema', async () => {
    expect(causesOf(await having({ labels: { a: 1 } }))).toEqual([
      '400 Odd in version "v1" cannot be handled as a Odd: spec.embedded.metadata: Invalid value: {"labels":{"a":1}}: json: cannot unmarshal number into Go struct field ObjectMeta.labels of type string',
    ]);
  });

  it('must have a valid namespace', async () => {
    expect(causesOf(await having({ namespace: 'B_' }))).toEqual([
      expect.stringContaining('spec.embedded.metadata.namespace: Invalid value: "B_"'),
    ]);
  });
});

it('warns once about a finalizer without a domain', async () => {
  const h = await serving(version({ text }));
  const metadata = { name: 'a', finalizers: ['mine', 'orphan', 'example.com/mine'] };
  expect((await h.call('POST', odds, odd({}, { metadata }))).headers['warning']).toBe(
    String.raw`299 - "metadata.finalizers: \"mine\": prefer a domain-qualified finalizer name to avoid accidental conflicts with other finalizer writers"`,
  );
  expect((await h.patch(`${odds}/a`, { spec: { text: 'a' } })).headers['warning']).toBeUndefined();
});

it.each(['', 'example.com/v2'])('rejects the apiVersion %j', async (apiVersion) => {
  const h = await serving(version({}));
  expect(causesOf(await h.call('POST', odds, odd({}, { apiVersion })))).toEqual([
    `400 the API version in the data (${apiVersion}) does not match the expected API version (example.com/v1)`,
  ]);
});
