import { expect, it } from 'vitest';

import { causesOf, object, odd, odds, serving, text, tried, version } from './odd-kind.ts';

it('keeps an empty list as a default', async () => {
  const h = await serving(version({ names: { type: 'array', items: text, default: [] } }));
  expect((await h.must('POST', odds, odd({})))['spec']).toEqual({ names: [] });
});

it('knows no fields in a value of a wrong type', async () => {
  const item = object({ a: text });
  const h = await serving(version({ text, item, list: { type: 'array', items: item } }));
  const spec = { text: { a: 'a' }, item: [{ a: 'a' }], list: { a: 'a' } };
  expect(causesOf(await tried(h, spec, '&fieldValidation=Strict'))).toEqual([
    '400 Odd in version "v1" cannot be handled as a Odd: strict decoding error: unknown field "spec.item[0].a", unknown field "spec.list.a", unknown field "spec.text.a"',
  ]);
});
