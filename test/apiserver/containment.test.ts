import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { recordingContainment } from '../recording-containment.ts';
import { admin, configMap, configMaps, Harness } from './harness.ts';
import { settle, testPlatform } from './test-platform.ts';

async function start(more = {}) {
  const containment = recordingContainment();
  const api = await Harness.start({ platform: { ...testPlatform(), containment }, more });
  const store = (key, value) => api.etcd.put({ key, value: encodeUtf8(JSON.stringify(value)) });
  return { api, contained: containment.contained, store };
}

function bug() {
  throw new TypeError('secret detail');
}

describe('an exception in a request', () => {
  it('is counted and becomes a Status that reveals nothing, and the server continues', async () => {
    const { api, contained } = await start({
      extraHandler: async ({ path }) => (path.startsWith('/bug') ? bug() : undefined),
    });
    const { status, json, text } = await api.get('/bug?token=abc');
    expect([status, json.kind, json.reason]).toEqual([500, 'Status', 'InternalError']);
    expect(text).not.toContain('secret');
    expect(contained).toEqual([{ site: 'request', message: 'secret detail', method: 'GET', path: '/bug' }]);
    const metrics = (await api.get('/metrics')).text;
    expect(metrics).toContain('drydock_contained_exceptions_total{site="request"} 1');
    expect(metrics).toMatch(/apiserver_request_total\{code="500".*\} 1/);
  });

  it('is contained after the response was built, too', async () => {
    const { api, contained } = await start({ compress: bug });
    expect((await api.get('/version')).json.reason).toBe('InternalError');
    expect(contained).toHaveLength(1);
  });

  it('fails the run in tests', async () => {
    const api = await Harness.start({ more: { extraHandler: bug } });
    await expect(api.get('/bug')).rejects.toThrow('secret detail');
  });
});

describe('a body that the HTTP layer has discarded as too large', () => {
  const post = (api, identity) =>
    api.server.handle({
      method: 'POST',
      path: configMaps,
      headers: {},
      body: new Uint8Array(),
      isBodyTooLarge: true,
      identity,
      remoteHost: '',
    });

  it('is rejected with a Status, after authorization', async () => {
    const { api } = await start();
    expect(JSON.parse(Buffer.from((await post(api, admin)).body))).toMatchObject({
      kind: 'Status',
      code: 413,
      reason: 'RequestEntityTooLarge',
      message: 'Request entity too large: limit is 3145728',
    });
    expect((await post(api, undefined)).status).toBe(403);
  });
});

describe('a stored object that makes code throw', () => {
  it('does not keep other role bindings from taking effect or being revoked', async () => {
    const { api, contained, store } = await start();
    const bindings = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings';
    const binding = (name, subjects) => ({
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRoleBinding',
      metadata: { name },
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
      subjects,
    });
    const asAlice = async () =>
      (await api.call('GET', configMaps, undefined, { identity: { user: 'alice', groups: [] } })).status;
    await store('/registry/clusterrolebindings/bad', binding('bad', [null]));
    await api.must('POST', bindings, binding('good', [{ kind: 'User', name: 'alice' }]));
    await settle();
    expect(contained).toContainEqual(expect.objectContaining({ key: '/registry/clusterrolebindings/bad' }));
    expect(await asAlice()).toBe(200);
    await api.must('DELETE', `${bindings}/good`);
    await settle();
    expect(await asAlice()).toBe(403);
  });

  it('ends only the watch that cannot evaluate it, so that its client lists again', async () => {
    const { api } = await start();
    const watch = await api.watch(`${configMaps}?watch=true&labelSelector=a=b`);
    const other = await api.watch('/api/v1/namespaces/kube-public/configmaps?watch=true&labelSelector=a=b');
    await api.etcd.put({ key: '/registry/configmaps/default/bad', value: encodeUtf8('not an object') });
    await api.platform.clock.advance(100);
    expect([watch.summary(), watch.ended]).toEqual([['ERROR 410'], true]);
    await api.must(
      'POST',
      '/api/v1/namespaces/kube-public/configmaps',
      configMap('good', {}, { labels: { a: 'b' } }),
    );
    await api.platform.clock.advance(100);
    expect([other.summary(), other.ended]).toEqual([['ADDED good'], false]);
  });
});

describe("an exception in one of the server's own loops", () => {
  it('restarts the loop', async () => {
    let calls = 0;
    const { api, contained } = await start({ onBootstrapped: () => ++calls < 3 && bug() });
    await api.platform.clock.advance(10_000);
    expect(calls).toBe(3);
    expect(contained).toMatchObject([{ task: 'bootstrap' }, { task: 'bootstrap' }]);
  });
});
