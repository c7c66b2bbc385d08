import { expect, it } from 'vitest';

import type { Harness, Json } from './harness.ts';
import {
  anything,
  causesOf,
  definition,
  definitions,
  integer,
  object,
  odd,
  odds,
  serving,
  tried,
  version,
} from './odd-kind.ts';
import { settle } from './test-platform.ts';

const ruled = (schema: Json, rule: string, more: Json = {}): Json => ({
  ...schema,
  'x-kubernetes-validations': [{ rule, ...more }],
});

it('shows the value that breaks a rule, unless it has parts', async () => {
  const h = await serving(version({ count: ruled(integer, 'self < 5'), item: ruled(object({}), 'false') }));
  expect(causesOf(await tried(h, { count: 7, item: {} }))).toEqual([
    'spec.count: Invalid value: 7: failed rule: self < 5',
    'spec.item: Invalid value: failed rule: false',
  ]);
});

it('keeps the old value from the message of a rule that does not look at it', async () => {
  const more = { messageExpression: "'was %d'.format([oldSelf])", message: 'too many' };
  const h = await serving(version({ count: ruled(integer, 'self < 5', more) }));
  await h.must('POST', odds, odd({ count: 1 }));
  expect(causesOf(await h.patch(`${odds}/a`, { spec: { count: 7 } }))).toEqual([
    'spec.count: Invalid value: 7: too many',
  ]);
});

/** A server that has an object with this spec, and whose schema has come to have these properties since. */
async function tightened(spec: Json, properties: Json): Promise<Harness> {
  const h = await serving(version({}, { schema: { openAPIV3Schema: { type: 'object', ...anything } } }));
  await h.must('POST', odds, odd(spec));
  const versions = [version({ ...properties, other: integer }, { subresources: { status: {} } })];
  await h.patch(`${definitions}/odds.example.com`, definition(versions));
  await settle();
  return h;
}

it('warns of a rule that was broken before', async () => {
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
