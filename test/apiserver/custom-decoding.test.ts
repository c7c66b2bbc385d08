import { expect, it } from 'vitest';

import { odd, odds, serving, text, version } from './odd-kind.ts';

it('keeps an empty list as a default', async () => {
  const h = await serving(version({ names: { type: 'array', items: text, default: [] } }));
  expect((await h.must('POST', odds, odd({})))['spec']).toEqual({ names: [] });
});
