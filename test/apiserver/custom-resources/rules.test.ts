import { expect, it } from 'vitest';

import type { Harness, Json } from '../harness.ts';
import {
  anything,
  causesOf,
  definition,
  definitions,
  embedded,
  integer,
  object,
  odd,
  odds,
  serving,
  dryRunCreate,
  version,
} from './odd-kind.ts';
import { settle } from '../test-platform.ts';

const ruled = (schema: Json, rule: string, more: Json = {}): Json => ({
  ...schema,
  'x-kubernetes-validations': [{ rule, ...more }],
});

it('shows the value that fails a rule, unless it is an object', async () => {
  const h = await serving(version({ count: ruled(integer, 'self < 5'), item: ruled(object({}), 'false') }));
  expect(causesOf(await dryRunCreate(h, { count: 7, item: {} }))).toEqual([
    'spec.count: Invalid value: 7: failed rule: self < 5',
    'spec.item: Invalid value: failed rule: false',
  ]);
});

it('does not give oldSelf to the message expression of a rule that does not use it', async () => {
  const more = { messageExpression: "'was %d'.format([oldSelf])", message: 'too many' };
  const h = await serving(version({ count: ruled(integer, 'self < 5', more) }));
  await h.must('POST', odds, odd({ count: 1 }));
  expect(causesOf(await h.patch(`${odds}/a`, { spec: { count: 7 } }))).toEqual([
    'spec.count: Invalid value: 7: too many',
  ]);
});

/** Starts a server that has an object with `spec`, then tightens the schema to these properties. */
async function tightened(spec: Json, properties: Json): Promise<Harness> {
  const h = await serving(version({}, { schema: { openAPIV3Schema: { type: 'object', ...anything } } }));
  await h.must('POST', odds, odd(spec));
  const versions = [version({ ...properties, other: integer }, { subresources: { status: {} } })];
  await h.patch(`${definitions}/odds.example.com`, definition(versions));
  await settle();
  return h;
}

it('warns about a rule that the old value already failed', async () => {
  const h = await tightened({ count: 7 }, { count: ruled(integer, 'self < 5') });
  const warning = '299 - "spec.count: Invalid value: 7: failed rule: self < 5"';
  for (const [path, part] of [
    ['a', 'spec'],
    ['a/status', 'status'],
  ] as const) {
    const { status, headers } = await h.patch(`${odds}/${path}`, { [part]: { other: 1 } });
    expect([status, headers['warning']]).toEqual([200, warning]);
  }
});

it('ratchets a map list that is unchanged except for its order', async () => {
  const keyed = { 'x-kubernetes-list-type': 'map', 'x-kubernetes-list-map-keys': ['key'] };
  const list = {
    type: 'array',
    maxItems: 1,
    items: object({ key: integer }, { required: ['key'] }),
    ...keyed,
  };
  const h = await tightened({ list: [{ key: 1 }, { key: 2 }] }, { list });
  const changed = (...keys: number[]) =>
    h.patch(`${odds}/a`, { spec: { list: keys.map((key) => ({ key })) } });
  expect(causesOf(await changed(2, 1))).toEqual([]);
  expect(causesOf(await changed(2, 3))).toEqual(['spec.list: Too many: 2: must have at most 1 item']);
});

it('does not ratchet embedded resources, and does not validate them in a status update', async () => {
  const h = await tightened({ embedded: { kind: 'Pod' } }, { embedded });
  expect(causesOf(await h.patch(`${odds}/a`, { spec: { other: 1 } }))).toEqual([
    'spec.embedded.apiVersion: Required value',
  ]);
  expect(causesOf(await h.patch(`${odds}/a/status`, { status: { embedded: {} } }))).toEqual([]);
});
