import { expect, it } from 'vitest';

import { LastingErrors } from '../../../src/platform/lasting-errors.ts';
import { configMap, configMaps, Harness, pod, pods } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const megabytes = (count) => count * 2 ** 20;
const large = (name, bytes = 200_000) => configMap(name, { a: 'x'.repeat(bytes) });
const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';

async function start(quota, options = {}) {
  const platform = testPlatform();
  platform.lastingErrors = new LastingErrors(platform.clock);
  return await Harness.start({ platform, more: { quota }, ...options });
}

/** Creates ConfigMaps until one is rejected, and returns their number. */
async function fill(h, prefix, bytes) {
  for (let count = 0; count < 2000; count++) {
    const { status, text } = await h.call('POST', configMaps, large(`${prefix}-${count}`, bytes));
    await settle();
    if (status === 201) continue;
    expect(text).toContain('database space exceeded');
    return count;
  }
  throw new Error('no write was rejected');
}

it.each([
  ['the store', { storedBytes: megabytes(4), memoryBytes: undefined }],
  ['the memory', { storedBytes: megabytes(1024), memoryBytes: megabytes(12) }],
])(
  'rejects new objects beyond %s, while the cluster keeps running and can be reduced',
  async (_name, quota) => {
    const h = await start(quota);
    await h.must('POST', pods, { ...pod('web'), spec: { ...pod('web').spec, nodeName: 'a' } });
    await h.must('POST', '/api/v1/nodes', { metadata: { name: 'a' } });
    expect(await fill(h, 'large')).toSatisfy((count) => count >= 15 && count <= 21);
    await fill(h, 'medium', 10_000);
    await fill(h, 'small', 1);
    expect((await h.call('POST', configMaps, large('large-0'))).status).toBe(409);
    expect((await h.patch(`${configMaps}/large-0`, { data: { b: 'x'.repeat(100_000) } })).status).toBe(500);
    expect(h.platform.lastingErrors.list()).toMatchObject([
      { component: 'full store', cause: expect.stringMatching(/\d+ configmaps in the namespace default/) },
    ]);

    const status = { status: { conditions: [{ type: 'Ready', status: 'True', message: 'x'.repeat(2000) }] } };
    for (const path of [`${pods}/web`, '/api/v1/nodes/a'])
      expect((await h.patch(`${path}/status`, status)).status).toBe(200);
    await h.must('POST', leases, { metadata: { name: 'new' }, spec: { holderIdentity: 'a' } });
    expect((await h.patch(`${configMaps}/large-0`, { metadata: { labels: { a: 'b' } } })).status).toBe(200);
    expect((await h.must('DELETE', `${pods}/web`)).metadata.deletionTimestamp).toBeDefined();

    for (const name of ['large-0', 'large-1']) await h.must('DELETE', `${configMaps}/${name}`);
    await settle();
    await h.must('POST', configMaps, large('again'));
  },
);

it('starts far above its quota, and bounds what small updates then add', async () => {
  const first = await start(undefined);
  for (let i = 0; i < 30; i++) await first.must('POST', configMaps, large(`m${i}`));
  const h = await start({ storedBytes: megabytes(2), memoryBytes: undefined }, { etcd: first.etcd });
  let admitted = 0;
  for (let i = 0; i < 30; i++) {
    if ((await h.patch(`${configMaps}/m${i}`, { data: { b: 'x'.repeat(20_000) } })).status === 200)
      admitted++;
    await settle();
  }
  expect(admitted).toBe(5);
  expect((await h.patch(`${configMaps}/m29`, { data: { a: 'less' } })).status).toBe(200);
});

it('follows the memory of the smallest server', async () => {
  const small = await start(
    { storedBytes: megabytes(1024), memoryBytes: megabytes(12) },
    { announces: true },
  );
  await settle();
  const platform = { ...testPlatform(), hostname: 'large' };
  const quota = { storedBytes: megabytes(1024), memoryBytes: megabytes(1024) };
  const h = await start(quota, { etcd: small.etcd, platform, announces: true });
  await settle();
  expect(await fill(h, 'large')).toBeLessThanOrEqual(21);
});

it('selects and returns large objects, which it does not keep decoded', async () => {
  const h = await start(undefined);
  const secrets = '/api/v1/namespaces/default/secrets';
  const data = { a: 'x'.repeat(40_000) };
  const watch = await h.watch(`${secrets}?watch=true&labelSelector=a=b&fieldSelector=type=one`);
  await h.must('POST', secrets, { metadata: { name: 'a', labels: { a: 'b' } }, type: 'one', data });
  await h.must('POST', secrets, { metadata: { name: 'b', labels: { a: 'b' } }, type: 'two', data });
  await h.must('POST', secrets, { metadata: { name: 'c' }, type: 'one', data: { a: 'eA==' } });
  await settle();
  const list = async (query) =>
    (await h.must('GET', `${secrets}?${query}`)).items.map((one) => one.data.a.length);
  expect(await list('fieldSelector=type=one')).toEqual([40_000, 4]);
  expect(await list('labelSelector=a=b')).toEqual([40_000, 40_000]);
  expect(watch.events.map(({ object }) => [object.metadata.name, object.data])).toEqual([['a', data]]);
  await watch.close();
});
