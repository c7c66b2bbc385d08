import { expect, it } from 'vitest';

import { odd, odds, serving, text, version } from './odd-kind.ts';

const v1 = version({ both: text, one: { ...text, default: '1' } });
const v2 = version({ both: text, two: { ...text, default: '2' }, new: text }, { name: 'v2', storage: false });
const oddsV2 = odds.replace('v1', 'v2');

it('keeps of an object what the version knows in which it is stored', async () => {
  const h = await serving(v1, v2);
  const made = await h.must('POST', oddsV2, odd({ both: 'a', new: 'b' }, { apiVersion: 'example.com/v2' }));
  expect(made['spec']).toEqual({ both: 'a' });
  expect((await h.must('GET', `${odds}/a`))['spec']).toEqual({ both: 'a', one: '1' });
});

it('shows an object without the defaults of the version in which it is only read', async () => {
  const h = await serving(v1, v2);
  await h.must('POST', odds, odd({ both: 'a' }));
  expect((await h.must('GET', `${oddsV2}/a`))['spec']).toEqual({ both: 'a' });
});
