import { expect, it } from 'vitest';

import { odd, odds, serving, text, version } from './odd-kind.ts';

const v1 = version({ both: text, one: { ...text, default: '1' } });
const v2 = version({ both: text, two: { ...text, default: '2' }, new: text }, { name: 'v2', storage: false });
const oddsV2 = odds.replace('v1', 'v2');

it('keeps only the fields that the storage version defines', async () => {
  const h = await serving(v1, v2);
  const created = await h.must(
    'POST',
    oddsV2,
    odd({ both: 'a', new: 'b' }, { apiVersion: 'example.com/v2' }),
  );
  expect(created['spec']).toEqual({ both: 'a' });
  expect((await h.must('GET', `${odds}/a`))['spec']).toEqual({ both: 'a', one: '1' });
});

it('does not apply the defaults of a version that is only read', async () => {
  const h = await serving(v1, v2);
  await h.must('POST', odds, odd({ both: 'a' }));
  expect((await h.must('GET', `${oddsV2}/a`))['spec']).toEqual({ both: 'a' });
});

it('publishes one storage version hash for all versions, and the version of a status', async () => {
  const h = await serving({ ...v1, subresources: { status: {} } }, v2);
  const hashOf = async (name: string): Promise<string> =>
    (await h.must('GET', `/apis/example.com/${name}`))['resources'][0].storageVersionHash;
  expect(await hashOf('v2')).toBe(await hashOf('v1'));
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  expect((await h.get('/apis', { accept })).text).toContain(
    '"subresource":"status","responseKind":{"group":"example.com","version":"v1","kind":"Odd"}',
  );
});
