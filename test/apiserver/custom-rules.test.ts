import { expect, it } from 'vitest';

import type { Json } from './harness.ts';
import { causesOf, integer, object, odd, odds, serving, tried, version } from './odd-kind.ts';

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
