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

const quotas = [
  ['the store', { storedBytes: megabytes(1), memoryBytes: undefined }],
  ['the memory', { storedBytes: megabytes(1024), memoryBytes: megabytes(12) }],
];
const as = (user, groups = ['system:masters']) => ({ identity: { user, groups } });
const events = '/api/v1/namespaces/default/events';
const involvedObject = { kind: 'Pod', namespace: 'default', name: 'web' };
const event = (name) => ({ metadata: { name }, involvedObject, message: 'x'.repeat(900) });
const newEvent = (name) => ({
  metadata: { name },
  regarding: involvedObject,
  eventTime: '2027-01-01T00:00:00.000000Z',
  type: 'Normal',
  reason: 'A',
  action: 'A',
  reportingController: 'a.b/c',
  reportingInstance: 'a',
  note: 'x'.repeat(900),
});

/** Repeats a write until it is rejected, and returns the number of accepted ones and the rejection. */
async function repeat(write) {
  for (let count = 0; count < 500; count++) {
    const response = await write(count);
    await settle();
    if (response.status >= 300) return { count, ...response };
  }
  throw new Error('no write was rejected');
}

async function usedShare(h) {
  return Number(/^drydock_store_quota_used_ratio (.*)/m.exec((await h.get('/metrics')).text)[1]);
}

it.each(quotas)('gives Events a tenth of %s, of which a user that floods gets half', async (_name, quota) => {
  const h = await start(quota);
  const before = await usedShare(h);
  const floods = {
    core: (i) => h.call('POST', events, event(`a${i}`), as('a')),
    group: (i) =>
      h.call('POST', '/apis/events.k8s.io/v1/namespaces/default/events', newEvent(`b${i}`), as('b')),
    updates: (count) => h.call('PUT', `${events}/a0`, { ...event('a0'), count }, as('c')),
  };
  const first = await repeat(floods.core);
  expect(first).toMatchObject({ status: 403, text: expect.stringContaining('no room for more Events') });
  expect((await h.get(`${events}/a${first.count}`)).status).toBe(404);
  expect((await usedShare(h)) - before).toBeCloseTo(0.05, 2);
  expect((await repeat(floods.group)).status).toBe(403);
  expect((await repeat(floods.updates)).status).toBe(403);
  await h.must('POST', events, event('useful'), as('system:kube-scheduler'));
  await repeat((i) => h.call('POST', events, event(`d${i}`), as(`user-${i}`)));
  expect((await usedShare(h)) - before).toBeLessThan(0.1);
  await h.must('POST', pods, pod('web'));
  expect(h.platform.lastingErrors.list()).toEqual([]);
});

it.each(quotas)('lets controllers replace pods beyond %s, whatever a tenant does', async (_name, quota) => {
  const h = await start(quota);
  const controller = as('system:kube-controller-manager');
  const create = (namespace, owner, name) => {
    const ownerReferences = [
      { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: owner, controller: true },
    ];
    return h.call('POST', `/api/v1/namespaces/${namespace}/pods`, pod(name, { ownerReferences }), controller);
  };
  const ownLeases = leases.replace('kube-system', 'default');
  await h.must('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
  await h.must('POST', '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
    metadata: { name: 'tenant' },
    roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'User', name: 'tenant' }],
  });
  await h.must('POST', ownLeases, { metadata: { name: 'grows' } });
  await fill(h, 'large');
  await fill(h, 'medium', 10_000);
  await fill(h, 'small', 1);
  expect((await h.call('POST', pods, pod('bare'))).status).toBe(500);
  expect((await h.call('POST', events, event('a'), controller)).status).toBe(403);
  const growths = {
    [`${configMaps}/large-0`]: (b) => ({ data: { b } }),
    [`${ownLeases}/grows`]: (holderIdentity) => ({ spec: { holderIdentity } }),
  };
  const patching = { ...as('tenant', []), headers: { 'content-type': 'application/merge-patch+json' } };
  for (const [path, patchOf] of Object.entries(growths)) {
    const grow = (i) => h.call('PATCH', path, patchOf('x'.repeat(8000 * i)), patching);
    expect((await repeat(grow)).text).toContain('database space exceeded');
  }

  const before = await usedShare(h);
  // A ReplicaSet creates pods in batches, which the cache does not have yet.
  await Promise.all(Array.from({ length: 80 }, (_, i) => create('default', 'scaled', `scaled-${i}`)));
  await settle();
  expect((await create('default', 'scaled', 'more')).status).toBe(500);
  expect((await create('default', 'neighbour', 'neighbour')).status).toBe(201);
  await repeat((i) => create('default', `owner-${i}`, `owned-${i}`));
  expect((await usedShare(h)) - before).toBeLessThan(0.025);

  const shop = '/api/v1/namespaces/shop';
  for (let round = 0; round < 40; round++) {
    expect((await create('shop', 'db', 'db-0')).status).toBe(201);
    const binding = { metadata: { name: 'db-0' }, target: { name: 'a' } };
    await h.must('POST', `${shop}/pods/db-0/binding`, binding, as('system:kube-scheduler', []));
    await h.must('DELETE', `${shop}/pods/db-0?gracePeriodSeconds=0`, undefined, as('tenant', []));
    await h.platform.clock.advance(6000);
  }
  await h.must('POST', `${shop}/endpoints`, { metadata: { name: 'db' } }, controller);
  const subsets = [{ addresses: [{ ip: '10.0.0.1' }] }];
  await h.must('PUT', `${shop}/endpoints/db`, { metadata: { name: 'db' }, subsets }, controller);
});

it("leaves room for the system beside a tenant's service accounts and Leases", async () => {
  const h = await start(quotas[0][1]);
  await repeat((i) => h.call('POST', events, event(`a${i}`), as(`system:serviceaccount:default:a${i}`)));
  for (const [i, user] of ['system:kube-scheduler', 'system:serviceaccount:other:a'].entries())
    for (let j = 0; j < 3; j++) await h.must('POST', events, event(`useful-${i}-${j}`), as(user));
  await fill(h, 'large');
  await fill(h, 'medium', 10_000);
  await fill(h, 'small', 1);
  const create = (namespace, name) =>
    h.call('POST', leases.replace('kube-system', namespace), { metadata: { name } });
  expect((await repeat((i) => create('default', `tenant-${i}`))).count).toBeGreaterThan(0);
  expect((await create('kube-node-lease', 'a-node-that-joins')).status).toBe(201);
});
