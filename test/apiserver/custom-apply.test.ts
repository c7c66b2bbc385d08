import { expect, it } from 'vitest';

import type { Answer, Harness, Json } from './harness.ts';
import { anything, odd, odds, serving, version } from './odd-kind.ts';

function apply(h: Harness, manager: string, spec: Json): Promise<Answer> {
  const headers = { 'content-type': 'application/apply-patch+yaml' };
  return h.call('PATCH', `${odds}/a?fieldManager=${manager}`, odd(spec), { headers });
}

it('lets managers share a map where the schema takes anything', async () => {
  const h = await serving(version({ values: anything }));
  await apply(h, 'one', { values: { a: 1 } });
  expect((await apply(h, 'other', { values: { b: 2 } })).json['spec']).toEqual({ values: { a: 1, b: 2 } });
});
