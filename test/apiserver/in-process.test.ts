import { describe, expect, it } from 'vitest';

import { fencingTokenOf } from '../../src/api/meta/fencing-token.ts';
import { AuditPolicy } from '../../src/apiserver/audit/audit-policy.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { configMaps, controllerRevisions, leases, pods } from '../../src/client/resources.ts';
import { CredentialGate } from '../../src/platform/credential-gate.ts';
import { InProcessServer } from '../../src/platform/in-process-server.ts';
import { admin, configMap, Harness, pod } from './harness.ts';
import { StoreClient } from './store-client.ts';
import { settle } from './test-platform.ts';

const scheduler = { user: 'system:kube-scheduler', groups: [] };

/** The store starts empty, because some tests watch from revision 1. */
async function start(options = {}) {
  const h = await Harness.start({ etcd: new StoreClient(), ...options });
  const server = new InProcessServer(h.platform.clock, (request) => h.server.handle(request));
  const clientOf = (identity) => {
    const request = (_address, sent, given) =>
      server.request(
        { ...sent, remoteHost: '127.0.0.1', ...(given.tls === 'mutual' && { identity }) },
        given,
      );
    const platform = { ...h.platform, network: { http: { request } } };
    return createApiClient(platform, { servers: [{ host: 's', port: 1 }], tls: 'mutual', userAgent: 'test' });
  };
  return { h, server, clientOf, client: clientOf(admin) };
}

const rejection = (promise) =>
  promise.then(
    () => undefined,
    (error) => error.status?.reason ?? error.code,
  );

describe('an in-process client', () => {
  it('shares one object among lists and watches, which equals what HTTP returns', async () => {
    const { h, client, clientOf } = await start();
    const { resourceVersion } = (await client.resource(pods).list()).metadata;
    const event = clientOf(scheduler).resource(pods).watch({ resourceVersion }).next();
    const created = await client.resource(pods).create(pod('p'), 'default');
    const { object } = (await event).value;
    expect((await client.resource(pods).list()).items[0]).toBe(object);
    expect((await client.resource({ ...pods, isPartial: true }).list()).items[0].metadata).toBe(
      object.metadata,
    );
    const parsed = await h.must('GET', '/api/v1/namespaces/default/pods/p');
    expect([created, object]).toStrictEqual([parsed, parsed]);
  });

  it('receives bookmarks in order with events', async () => {
    const { client } = await start();
    await client.resource(pods).create(pod('a'), 'default');
    await settle();
    const events = client.resource(pods).watch({ resourceVersion: '0' });
    expect((await events.next()).value).toMatchObject({ type: 'ADDED', object: { metadata: { name: 'a' } } });
    expect((await events.next()).value).toMatchObject({ type: 'BOOKMARK' });
  });

  it('receives 64-bit integers as numbers', async () => {
    const { h, client } = await start();
    const raw = Buffer.from('{"metadata":{"name":"r"},"revision":1,"data":{"n":9007199254740993}}');
    await h.must('POST', '/apis/apps/v1/namespaces/default/controllerrevisions', undefined, { raw });
    expect((await client.resource(controllerRevisions).list()).items[0].data).toEqual({ n: 2 ** 53 });
  });

  it('is authenticated, and loses its watches when its credential is revoked', async () => {
    const revocations = new CredentialGate();
    const { client } = await start({ more: { revocations } });
    expect(
      await rejection(
        client
          .withToken(() => 'wrong')
          .resource(pods)
          .list(),
      ),
    ).toBe('Unauthorized');
    const event = client.resource(pods).watch({ resourceVersion: '1' }).next();
    await settle();
    revocations.enforce(({ user }) => user === admin.user);
    expect(await event).toEqual({ done: true });
    expect(await rejection(client.resource(pods).list())).toBe('Unauthorized');
  });

  it('is subject to authorization and admission', async () => {
    const { client, clientOf } = await start();
    await expect(clientOf(scheduler).resource(pods).create(pod('p'), 'default')).rejects.toThrow(
      'cannot create',
    );
    await expect(
      client.resource(pods).create(pod('p', { spec: { priorityClassName: 'x' } }), 'default'),
    ).rejects.toThrow('no PriorityClass');
  });

  it('is audited with its request and response', async () => {
    const events = [];
    const rules = [{ level: 'RequestResponse', omitStages: ['RequestReceived'] }];
    const policy = new AuditPolicy({ apiVersion: 'audit.k8s.io/v1', kind: 'Policy', rules });
    const { client } = await start({
      audit: { policy, write: (line) => void events.push(JSON.parse(line)) },
    });
    const created = await client.resource(configMaps).create(configMap('c', { a: 'b' }), 'default');
    await client.resource(configMaps).list({ namespace: 'default' });
    expect(events).toMatchObject([
      { user: { username: 'admin' }, requestObject: { data: { a: 'b' } }, responseObject: created },
      { verb: 'list', responseObject: { kind: 'ConfigMapList', items: [created] } },
    ]);
  });

  it('is subject to flow control, which keeps seats for its lease', async () => {
    const { h, clientOf } = await start({ more: { maxRequestsInflight: 1 } });
    const range = h.etcd.range.bind(h.etcd);
    h.etcd.range = (request) => (request.key.includes('/pods/') ? new Promise(() => {}) : range(request));
    const client = clientOf(scheduler);
    const lists = Array.from({ length: 20 }, () => rejection(client.resource(pods).list()));
    expect(await rejection(client.resource(leases).get('kube-scheduler', 'kube-system'))).toBe('NotFound');
    await h.platform.clock.advance(16_000);
    expect(await Promise.race(lists)).toBe('TooManyRequests');
  });

  it("renews a leader's lease while the steps of a long list hold up other requests", async () => {
    const { h, client } = await start();
    const create = (namespace) =>
      client.resource(leases).create({ metadata: { name: 'l' }, spec: {} }, namespace);
    const both = [await create('default'), await create('kube-system')];
    // Every step now appears to take longer than a slice.
    let nowMillis = h.platform.clock.monotonicMillis();
    h.platform.clock.monotonicMillis = () => (nowMillis += 30);
    void client.resource(leases).list({ namespace: 'kube-system' });
    const renewed = [];
    for (const lease of both) {
      const renewal = client.resource(leases).update({ ...lease, spec: { holderIdentity: 'a' } });
      void renewal.then(({ metadata }) => renewed.push(metadata.namespace));
    }
    await settle();
    expect(renewed).toEqual(['kube-system']);
  });

  it('is fenced', async () => {
    const { client } = await start();
    const lease = await client
      .resource(leases)
      .create({ metadata: { name: 'l' }, spec: { holderIdentity: 'a', leaseTransitions: 0 } }, 'kube-system');
    const fenced = client.withFencingToken(fencingTokenOf(lease)).resource(configMaps);
    await fenced.create(configMap('early'), 'default');
    await client.resource(leases).update({ ...lease, spec: { holderIdentity: 'b', leaseTransitions: 1 } });
    expect(await rejection(fenced.create(configMap('late'), 'default'))).toBe('Conflict');
  });

  it('lets the event loop run between its calls', async () => {
    const { client } = await start();
    let hasRun = false;
    setImmediate(() => (hasRun = true));
    await client.read('/version');
    expect(hasRun).toBe(true);
  });

  it('stops waiting at a timeout, at an abort, and when the server stops', async () => {
    const { h, server, client } = await start();
    h.etcd.range = () => new Promise(() => {});
    const stop = new AbortController();
    const watch = (signal) => client.resource(pods).watch({ resourceVersion: '1', signal }).next();
    const calls = [
      client.withTimeout(500).resource(pods).list(),
      watch(stop.signal),
      watch(),
      client.resource(pods).list(),
    ].map(rejection);
    await h.platform.clock.advance(500);
    stop.abort();
    await calls[1];
    server.close();
    expect(await Promise.all(calls)).toEqual(['ETIMEDOUT', undefined, 'ECONNRESET', 'ECONNRESET']);
  });
});
