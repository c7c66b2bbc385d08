import { beforeEach, describe, expect, it } from 'vitest';

import { Harness, configMap, configMaps, pod, pods } from '../harness.ts';
import { settle } from '../test-platform.ts';

describe('a DELETE', () => {
  let h: Harness;
  beforeEach(async () => {
    h = await Harness.start();
  });

  const scheduled = async (name: string, seconds = 20): Promise<void> => {
    await h.must(
      'POST',
      pods,
      pod(name, { spec: { nodeName: 'n1', terminationGracePeriodSeconds: seconds } }),
    );
  };

  it('removes the object at once and identifies it in a Status', async () => {
    const { metadata } = await h.must('POST', configMaps, configMap('a'));
    const { json } = await h.call('DELETE', `${configMaps}/a`);
    expect(json).toEqual({
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Success',
      details: { name: 'a', kind: 'configmaps', uid: metadata.uid },
    });
    expect((await h.call('DELETE', `${configMaps}/a`)).json['message']).toBe('configmaps "a" not found');
  });

  it('of a Job warns if no propagation policy is set', async () => {
    const jobs = '/apis/batch/v1/namespaces/default/jobs';
    const warningOf = async (query: string): Promise<string | undefined> =>
      (await h.call('DELETE', `${jobs}/j${query}`)).headers['warning'];
    expect(await warningOf('')).toMatch(/^299 - "child pods are preserved by default/);
    expect(await warningOf('?propagationPolicy=Orphan')).toBe(undefined);
  });

  it('gives a running pod a grace period and lets the kubelet remove it', async () => {
    await scheduled('p');
    const first = await h.must('DELETE', `${pods}/p`);
    expect(first['metadata']).toMatchObject({
      deletionGracePeriodSeconds: 20,
      deletionTimestamp: '2027-01-15T08:00:20Z',
    });
    await h.platform.clock.advance(5_000);
    expect(await h.must('DELETE', `${pods}/p`)).toEqual(first);
    const shortened = await h.must('DELETE', `${pods}/p`, { gracePeriodSeconds: 7 });
    expect(shortened['metadata'].deletionTimestamp).toBe('2027-01-15T08:00:07Z');
    expect(
      (await h.must('DELETE', `${pods}/p?gracePeriodSeconds=60`))['metadata'].deletionGracePeriodSeconds,
    ).toBe(7);

    const again = await h.call('POST', pods, pod('p'));
    expect(again.json['message']).toBe('object is being deleted: pods "p" already exists');
    const wrongUid = { gracePeriodSeconds: 0, preconditions: { uid: 'another pod of that name' } };
    expect((await h.call('DELETE', `${pods}/p`, wrongUid)).status).toBe(409);
    await h.must('DELETE', `${pods}/p`, {
      gracePeriodSeconds: 0,
      preconditions: { uid: first['metadata'].uid },
    });
    expect((await h.get(`${pods}/p`)).status).toBe(404);
  });

  it('changes nothing during a grace period, unless it shortens the period', async () => {
    await scheduled('p');
    await h.must('DELETE', `${pods}/p`);
    const finished = (await h.patch(`${pods}/p/status`, { status: { phase: 'Succeeded' } })).json;
    const again = (gracePeriodSeconds?: number) =>
      h.must('DELETE', `${pods}/p`, { propagationPolicy: 'Orphan', gracePeriodSeconds });
    expect([await again(), await again(40)]).toEqual([finished, finished]);
    expect((await again(7))['metadata']).toMatchObject({
      deletionGracePeriodSeconds: 7,
      finalizers: ['orphan'],
    });
  });

  it('removes an unscheduled pod at once', async () => {
    await h.must('POST', pods, pod('p'));
    await h.must('DELETE', `${pods}/p`);
    expect((await h.get(`${pods}/p`)).status).toBe(404);
  });

  it('waits for finalizers and allows no new ones', async () => {
    await h.must('POST', configMaps, configMap('a', {}, { finalizers: ['example.com/a', 'example.com/b'] }));
    const watch = await h.watch(`${configMaps}?watch=1`);
    const marked = await h.must('DELETE', `${configMaps}/a`);
    expect(marked['metadata'].deletionTimestamp).toBeDefined();
    const added = await h.patch(`${configMaps}/a`, { metadata: { finalizers: ['example.com/c'] } });
    expect(added.status).toBe(422);
    await h.patch(`${configMaps}/a`, { metadata: { finalizers: ['example.com/b'] } });
    expect((await h.get(`${configMaps}/a`)).status).toBe(200);
    expect((await h.patch(`${configMaps}/a`, { metadata: { finalizers: null } })).status).toBe(200);
    expect((await h.get(`${configMaps}/a`)).status).toBe(404);
    await settle();
    expect(watch.summary()).toEqual(['ADDED a', 'MODIFIED a', 'MODIFIED a', 'DELETED a']);
  });

  it('returns 202 for orphanDependents=false if the object remains', async () => {
    await h.must('POST', configMaps, configMap('held', {}, { finalizers: ['example.com/a'] }));
    await h.must('POST', configMaps, configMap('free'));
    const statusOf = async (name: string): Promise<number> =>
      (await h.call('DELETE', `${configMaps}/${name}?orphanDependents=false`)).status;
    expect([await statusOf('held'), await statusOf('free')]).toEqual([202, 200]);
  });

  it('never sees both cascading finalizers, because validation rejects them', async () => {
    const finalizers = ['orphan', 'foregroundDeletion'];
    expect((await h.call('POST', configMaps, configMap('h', {}, { finalizers }))).json['message']).toBe(
      'ConfigMap "h" is invalid: metadata.finalizers: Invalid value: ["orphan","foregroundDeletion"]: finalizer orphan and foregroundDeletion cannot be both set',
    );
  });

  it('is rejected if the resourceVersion precondition fails', async () => {
    await h.must('POST', configMaps, configMap('a'));
    const { json } = await h.call('DELETE', `${configMaps}/a`, { preconditions: { resourceVersion: '1' } });
    expect(json).toMatchObject({ code: 409, reason: 'Conflict' });
    expect(json['message']).toContain('the ResourceVersion in the precondition (1) does not match');
  });

  describe('of an object that owns others', () => {
    const controllers = '/api/v1/namespaces/default/replicationcontrollers';
    const web = {
      apiVersion: 'v1',
      kind: 'ReplicationController',
      metadata: { name: 'web', finalizers: ['example.com/mine'] },
      spec: {
        selector: { app: 'web' },
        template: {
          metadata: { labels: { app: 'web' } },
          spec: { containers: [{ name: 'c', image: 'host' }] },
        },
      },
    };
    const finalizersAfter = async (body: unknown, query = ''): Promise<unknown> =>
      (await h.must('DELETE', `${controllers}/web${query}`, body))['metadata'].finalizers;
    beforeEach(async () => {
      await h.must('POST', controllers, web);
    });

    it.each<[string, unknown, string, readonly string[]]>([
      ['Background', { propagationPolicy: 'Background' }, '', ['example.com/mine']],
      ['Foreground', { propagationPolicy: 'Foreground' }, '', ['example.com/mine', 'foregroundDeletion']],
      ['Orphan', undefined, '?propagationPolicy=Orphan', ['example.com/mine', 'orphan']],
      ["the kind's own policy", undefined, '', ['example.com/mine', 'orphan']],
      ['the deprecated orphanDependents', { orphanDependents: false }, '', ['example.com/mine']],
    ])('sets the finalizer for the garbage collector: %s', async (_name, body, query, finalizers) => {
      expect(await finalizersAfter(body, query)).toEqual(finalizers);
    });

    it('lets a second DELETE change the propagation policy', async () => {
      await finalizersAfter({ propagationPolicy: 'Foreground' });
      expect(await finalizersAfter(undefined)).toEqual(['example.com/mine', 'foregroundDeletion']);
      expect(await finalizersAfter({ propagationPolicy: 'Background' })).toEqual(['example.com/mine']);
      await h.patch(`${controllers}/web`, { metadata: { finalizers: null } });
      expect((await h.get(`${controllers}/web`)).status).toBe(404);
    });

    it('rejects an invalid propagation policy', async () => {
      expect((await h.call('DELETE', `${controllers}/web?propagationPolicy=Sideways`)).status).toBe(422);
    });
  });

  it('of a namespace takes two steps and blocks new objects in between', async () => {
    const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'n' } };
    await h.must('POST', '/api/v1/namespaces', namespace);
    await h.must('POST', '/api/v1/namespaces/n/configmaps', configMap('a'));
    const marked = await h.must('DELETE', '/api/v1/namespaces/n');
    expect([marked['status'].phase, marked['spec'].finalizers]).toEqual(['Terminating', ['kubernetes']]);
    const rejected = await h.call('POST', '/api/v1/namespaces/n/configmaps', configMap('b'));
    expect(rejected.json).toMatchObject({
      code: 403,
      message:
        'configmaps "b" is forbidden: unable to create new content in namespace n because it is being terminated',
      details: { causes: [{ reason: 'NamespaceTerminating' }] },
    });
    await h.must('DELETE', '/api/v1/namespaces/n/configmaps');
    await h.must('PUT', '/api/v1/namespaces/n/finalize', { ...namespace, spec: { finalizers: [] } });
    expect((await h.get('/api/v1/namespaces/n')).status).toBe(404);
    const immortal = await h.call('DELETE', '/api/v1/namespaces/default');
    expect(immortal.json['message']).toBe(
      'namespaces "default" is forbidden: this namespace may not be deleted',
    );
  });
});

it.each([3e11, 1e13])('a grace period of %d seconds gives a valid deletionTimestamp', async (seconds) => {
  const h = await Harness.start();
  await h.must('POST', pods, pod('p', { spec: { nodeName: 'n1', terminationGracePeriodSeconds: seconds } }));
  const { metadata } = await h.must('DELETE', `${pods}/p`);
  expect(metadata.deletionTimestamp).toMatch(/^\d{4}-.{14}Z$/);
  await h.must('DELETE', `${pods}/p?gracePeriodSeconds=0`);
  expect((await h.get(`${pods}/p`)).status).toBe(404);
});

it('deleting a collection honours its limit', async () => {
  const h = await Harness.start();
  for (const name of 'abc') await h.must('POST', configMaps, configMap(name));
  const { metadata } = await h.must('DELETE', `${configMaps}?limit=1`);
  await h.must('DELETE', `${configMaps}?limit=1&continue=${metadata.continue}`);
  expect((await h.get(configMaps)).json['items']).toMatchObject([{ metadata: { name: 'c' } }]);
});

it.each(['uid', 'resourceVersion'])('an empty %s precondition matches no object', async (field) => {
  const h = await Harness.start();
  await h.must('POST', configMaps, configMap('a'));
  expect((await h.call('DELETE', `${configMaps}/a`, { preconditions: { [field]: '' } })).status).toBe(409);
});

it.each(['api/v1', 'apis/events.k8s.io/v1'])(
  'an event of %s does not wait for the garbage collector',
  async (version) => {
    const h = await Harness.start();
    const event = { metadata: { name: 'e' }, involvedObject: { namespace: 'default' } };
    await h.must('POST', '/api/v1/namespaces/default/events', event);
    const path = `/${version}/namespaces/default/events/e`;
    await h.must('DELETE', path, { propagationPolicy: 'Foreground' });
    expect((await h.get(path)).status).toBe(404);
  },
);

it.each([
  ['serviceaccounts', {}],
  ['services', { spec: { ports: [{ port: 80 }] } }],
])('deleting one of %s returns its last state', async (plural, rest) => {
  const h = await Harness.start();
  const path = `/api/v1/namespaces/default/${plural}`;
  const created = await h.must('POST', path, { metadata: { name: 'a' }, ...rest });
  const metadata = { ...created['metadata'], resourceVersion: expect.any(String) };
  expect(await h.must('DELETE', `${path}/a`)).toEqual({ ...created, metadata });
});

it('an update does not recreate a deleted object', async () => {
  const h = await Harness.start();
  const path = '/api/v1/namespaces/default/services/a';
  const created = await h.must('PUT', path, { metadata: { name: 'a' }, spec: { ports: [{ port: 80 }] } });
  await h.must('DELETE', path);
  expect((await h.call('PUT', path, created)).status).toBe(409);
});

it('finalizers added after deletion are reported sorted and without duplicates', async () => {
  const h = await Harness.start();
  await h.must('POST', configMaps, configMap('a', {}, { finalizers: ['a.io/a'] }));
  await h.must('DELETE', `${configMaps}/a`);
  const { json } = await h.patch(`${configMaps}/a`, {
    metadata: { finalizers: ['a.io/c', 'a.io/b', 'a.io/c'] },
  });
  expect(json['message']).toContain('found new finalizers []string{"a.io/b", "a.io/c"}');
});

it('the first DELETE of a namespace only marks it, and later ones wait until it is empty', async () => {
  const h = await Harness.start();
  const [free, held] = ['/api/v1/namespaces/free', '/api/v1/namespaces/held'];
  for (const name of ['free', 'held']) await h.must('POST', '/api/v1/namespaces', { metadata: { name } });
  await h.must('PUT', `${free}/finalize`, { metadata: { name: 'free' } });
  expect(await h.must('DELETE', free)).toMatchObject({ status: { phase: 'Terminating' } });
  expect(await h.must('DELETE', free)).toMatchObject({ kind: 'Namespace' });
  expect((await h.get(free)).status).toBe(404);
  const marked = await h.must('DELETE', held, { orphanDependents: false });
  expect(marked['metadata'].finalizers).toEqual(['foregroundDeletion']);
  expect(await h.must('DELETE', held, { propagationPolicy: 'Orphan' })).toEqual(marked);
});

it('deleting a collection returns the objects as they were before', async () => {
  const h = await Harness.start();
  const { metadata } = await h.must('POST', configMaps, configMap('a', {}, { finalizers: ['a.io/a'] }));
  expect((await h.must('DELETE', configMaps))['items'][0].metadata).toEqual(metadata);
});

it.each(['uid', 'resourceVersion'])('a %s in the query is a precondition too', async (field) => {
  const h = await Harness.start();
  const { metadata } = await h.must('POST', configMaps, configMap('a'));
  expect((await h.call('DELETE', `${configMaps}/a?${field}=1`)).status).toBe(409);
  await h.must('DELETE', `${configMaps}/a?${field}=${metadata[field]}`);
});

it('a second DELETE that removes a pod waiting for its dependents returns its previous state', async () => {
  const h = await Harness.start();
  await h.must('POST', pods, pod('p'));
  await h.must('DELETE', `${pods}/p?propagationPolicy=Foreground`);
  const { metadata } = await h.must('DELETE', `${pods}/p?propagationPolicy=Background`);
  expect(metadata.finalizers).toEqual(['foregroundDeletion']);
});

describe('a pod whose grace period becomes 0', () => {
  const eventsOf = (watch) =>
    watch.events.map(({ type, object }) => [type, object['metadata'].deletionGracePeriodSeconds]);

  it.each([
    ['is not scheduled', {}, ['']],
    ['is force deleted', { nodeName: 'n1' }, ['?gracePeriodSeconds=0']],
    ['is already terminating', { nodeName: 'n1' }, ['?gracePeriodSeconds=9', '?gracePeriodSeconds=0']],
  ])('is MODIFIED and then DELETED if it %s', async (_, spec, queries) => {
    const h = await Harness.start();
    await h.must('POST', pods, pod('p', { spec }));
    const watch = await h.watch(`${pods}?watch=1`);
    let response;
    for (const query of queries) response = await h.must('DELETE', `${pods}/p${query}`);
    await settle();
    expect(eventsOf(watch).slice(queries.length)).toEqual([
      ['MODIFIED', 0],
      ['DELETED', 0],
    ]);
    expect(watch.events.at(-1).object).toEqual(response);
    expect(response.metadata.deletionTimestamp).toBeDefined();
  });

  it('is not written by a dry run', async () => {
    const h = await Harness.start();
    const created = await h.must('POST', pods, pod('p'));
    const response = await h.must('DELETE', `${pods}/p?dryRun=All`);
    expect(response['metadata'].deletionGracePeriodSeconds).toBe(0);
    expect(await h.must('GET', `${pods}/p`)).toEqual(created);
  });

  it('does not delete a pod that is created between the two writes', async () => {
    const h = await Harness.start();
    const first = await h.must('POST', pods, pod('p'));
    let second;
    h.etcd.beforeTxn = async ({ success }) => {
      if (success[0]?.type !== 'delete-range') return;
      h.etcd.beforeTxn = undefined;
      await h.must('DELETE', `${pods}/p`);
      second = await h.must('POST', pods, pod('p'));
    };
    expect((await h.must('DELETE', `${pods}/p`))['metadata'].uid).toBe(first['metadata'].uid);
    expect(await h.must('GET', `${pods}/p`)).toEqual(second);
  });
});
