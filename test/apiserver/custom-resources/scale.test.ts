import { expect, it } from 'vitest';

import { anything, causesOf, odd, odds, serving, dryRunCreate, version } from './odd-kind.ts';

const scale = {
  specReplicasPath: '.spec.count',
  statusReplicasPath: '.status.count',
  labelSelectorPath: '.spec.selector',
};
const scaled = version({ count: anything, selector: anything }, { subresources: { scale } });

it('rejects values that a Scale cannot represent', async () => {
  expect(causesOf(await dryRunCreate(await serving(scaled), { count: '50%', selector: { a: 'b' } }))).toEqual(
    [
      '.spec.count: Invalid value: 0: .spec.count accessor error: 50% is of the type string, expected int64',
      '.spec.selector: Invalid value: "": .spec.selector accessor error: map[a:b] is of the type map[string]interface {}, expected string',
    ],
  );
});

it('names its own field when it is scaled below zero', async () => {
  const h = await serving(scaled);
  await h.must('POST', odds, odd({ count: 1 }));
  expect(causesOf(await h.patch(`${odds}/a/scale`, { spec: { replicas: -1 } }))).toEqual([
    '.spec.count: Invalid value: -1: should be a non-negative integer',
  ]);
});

it('rejects a strategic merge patch of its Scale', async () => {
  const h = await serving(scaled);
  await h.must('POST', odds, odd({ count: 1 }));
  const headers = { 'content-type': 'application/strategic-merge-patch+json' };
  expect((await h.call('PATCH', `${odds}/a/scale`, { spec: { replicas: 2 } }, { headers })).status).toBe(415);
});
