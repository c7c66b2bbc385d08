import { describe, expect, it, onTestFinished } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { LeaderElector } from '../../src/client/leader-elector.ts';
import { configMaps, leases } from '../../src/client/resources.ts';
import { createInformer } from '../../src/client/shared-informer.ts';
import { timingOf } from '../../src/cluster/timing.ts';
import { NodeLease } from '../../src/kubelet/node/lease.ts';
import { FakeApiServer, failure } from './fake-api-server.ts';
import { createFakePlatform } from './fake-platform.ts';

const settings = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { namespace: 'default', name: 'settings' },
};

/** `delays` returns how long an otherwise healthy server takes to handle a request. */
function setup(ports, delays = (_request, _port) => 0) {
  const platform = createFakePlatform();
  const { clock } = platform;
  const { http } = platform.network;
  const server = new FakeApiServer();
  for (const port of ports) {
    http.handlers.set(port, async (request) => {
      const millis = delays(request, port);
      if (millis > 0) await clock.sleep(millis);
      return server.handle(request);
    });
  }
  const servers = ports.map((port) => ({ host: 'server', port }));
  const client = createApiClient(platform, { servers, tls: 'none', userAgent: 'test' });
  return { platform, clock, http, server, client };
}

function track(promise) {
  const state = { outcome: 'pending' };
  promise.then(
    () => (state.outcome = 'resolved'),
    (error) => (state.outcome = error.code),
  );
  return state;
}

describe('a slow API server', () => {
  it('may take as long for a write as a slow admission webhook does', async () => {
    const { clock, client, http } = setup([1, 2], ({ method }) => (method === 'POST' ? 30_000 : 0));
    const creating = track(client.resource(configMaps).create(settings));
    await clock.advance(30_000);
    expect(creating.outcome).toBe('resolved');
    expect(http.requests.filter((request) => request.startsWith('2 '))).toEqual([]);
  });

  it('fails a request after a minute', async () => {
    const { clock, client } = setup([1, 2], ({ method }) => (method === 'POST' ? 600_000 : 0));
    const creating = track(client.resource(configMaps).create(settings));
    await clock.advance(59_999);
    expect(creating.outcome).toBe('pending');
    await clock.advance(1);
    expect(creating.outcome).toBe('ETIMEDOUT');
  });

  it.each([
    [50_000, 'resolved'],
    [70_000, 'ETIMEDOUT'],
  ])('sends a list in chunks %i ms apart: %s', async (pauseMillis, outcome) => {
    const { clock, client, http, server } = setup([1]);
    async function* chunks() {
      for (const part of ['{"metadata":', '{"resourceVersion":"1"},', '"items":[]}']) {
        await clock.sleep(pauseMillis);
        yield encodeUtf8(part);
      }
    }
    http.handlers.set(1, async (request) =>
      request.path.startsWith('/api') ? { status: 200, headers: {}, body: chunks() } : server.handle(request),
    );
    const listing = track(client.resource(configMaps).list());
    await clock.advance(300_000);
    expect(listing.outcome).toBe(outcome);
  });

  it("makes a leader's lease requests time out after half the renew deadline", async () => {
    let hangs = false;
    const { platform, clock, client, http } = setup([1, 2], ({ path }, port) =>
      hangs && port === 1 && path.includes('leases') ? 600_000 : 0,
    );
    const elector = new LeaderElector(platform, client, { namespace: 'default', name: 'l', identity: 'a' });
    const stop = new AbortController();
    const onStartedLeading = async (signal) => void (await clock.sleep(600_000, signal));
    void elector.run({ onStartedLeading }, stop.signal);
    await clock.advance(1000);
    hangs = true;
    await clock.advance(30_000);
    expect(elector.isLeader).toBe(true);
    expect(http.requests.at(-1)).toMatch(/^2 PUT .*leases/);
    stop.abort();
  });

  it.each(Object.entries(timingOf))(
    "leaves time to renew a node's Lease elsewhere within the grace period of the profile %s",
    async (_profile, { kubelet, controllers }) => {
      let hangs = false;
      const { platform, clock, client, http } = setup([1, 2], ({ path }, port) =>
        hangs && port === 1 && path.includes('leases') ? 600_000 : 0,
      );
      const metadata = { namespace: 'kube-node-lease', name: 'a' };
      await client.resource(leases).create({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
      const stop = new AbortController();
      void new NodeLease(platform, { client, nodeName: 'a', timing: kubelet }).run(stop.signal);
      await clock.advance(1);
      expect(http.requests.at(-1)).toMatch(/^1 PUT .*leases/);
      hangs = true;
      await clock.advance(controllers.nodeMonitorGraceMillis - 2);
      expect(http.requests.at(-1)).toMatch(/^2 PUT .*leases/);
      stop.abort();
    },
  );
});

describe('API servers that are all slow', () => {
  /** Runs a node's Lease and an informer for five minutes, in which every response takes `millis`. */
  async function overload(millis) {
    const load = { millis: 0, hungPort: 0 };
    const world = setup([1, 2, 3], (_request, port) => (port === load.hungPort ? 600_000 : load.millis));
    const { platform, clock, client, http, server } = world;
    const metadata = { namespace: 'kube-node-lease', name: 'a' };
    await client.resource(leases).create({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata });
    const stop = new AbortController();
    onTestFinished(() => stop.abort());
    void new NodeLease(platform, { client, nodeName: 'a', timing: timingOf.default.kubelet }).run(
      stop.signal,
    );
    void createInformer(client, platform, configMaps).run(stop.signal);
    await clock.advance(1000);
    load.millis = millis;
    let [renewedAtMillis, gapMillis, revision] = [clock.monotonicMillis(), 0, server.revision];
    for (let second = 0; second < 300; second++) {
      await clock.advance(1000);
      gapMillis = Math.max(gapMillis, clock.monotonicMillis() - renewedAtMillis);
      if (server.revision !== revision)
        [renewedAtMillis, revision] = [clock.monotonicMillis(), server.revision];
    }
    return { ...world, load, gapMillis, port: Number(http.requests.at(-1).split(' ')[0]) };
  }

  it.each([2500, 5000, 9000])('keep a client and renew its Lease if they take %i ms', async (millis) => {
    const { client, http, gapMillis } = await overload(millis);
    expect(client.adaptTimeout(1000)).toBeGreaterThan(millis);
    expect(http.requests.filter((request) => request.includes('watch=true')).length).toBeLessThan(10);
    expect(gapMillis).toBeLessThan(timingOf.default.controllers.nodeMonitorGraceMillis);
  });

  it('do not delay the failover from one whose host dies', async () => {
    const { clock, client, http, load, port } = await overload(5000);
    load.millis = 0;
    await clock.advance(10_000);
    http.silent.add(port);
    const reading = track(client.resource(configMaps).list());
    await clock.advance(3000);
    expect(reading.outcome).toBe('resolved');
  });

  it('get the usual timeouts again a minute after their recovery', async () => {
    const { clock, client, load, port } = await overload(5000);
    load.millis = 0;
    await clock.advance(70_000);
    load.hungPort = port;
    const reading = track(client.resource(configMaps).list());
    await clock.advance(3000);
    expect(reading.outcome).toBe('resolved');
  });
});

it('reaches the last server of a list that has new objects at each call', async () => {
  const { platform } = setup([3]);
  const servers = () => [1, 2, 3].map((port) => ({ host: 'server', port }));
  const client = createApiClient(platform, { servers, tls: 'none', userAgent: 'test' });
  expect((await client.resource(configMaps).list()).items).toEqual([]);
});

it.each([
  ['fails', async () => failure(503, 'ServiceUnavailable', 'error trying to reach service')],
  ['hangs', () => new Promise(() => {})],
])('keeps the server if a kubelet behind its proxy %s', async (_name, respond) => {
  const { clock, client, http, server } = setup([1, 2]);
  http.handlers.set(1, (request) => (request.path.includes('/proxy/') ? respond() : server.handle(request)));
  const reading = track(client.read('/api/v1/nodes/a/proxy/localvolumes'));
  await clock.advance(60_000);
  await client.resource(configMaps).list();
  expect(reading.outcome).not.toBe('pending');
  expect(http.requests.filter((request) => request.startsWith('2 '))).toEqual([]);
});

describe('an API server whose host has lost power', () => {
  it('fails a write within three seconds, and the next write goes elsewhere', async () => {
    const { clock, client, http } = setup([1, 2]);
    http.silent.add(1);
    const creating = track(client.resource(configMaps).create(settings));
    await clock.advance(3000);
    expect(creating.outcome).toBe('ETIMEDOUT');
    await client.resource(configMaps).create(settings);
    expect(http.requests.at(-1)).toMatch(/^2 POST/);
  });

  it('fails a request within ten seconds if it is the only server', async () => {
    const { clock, client, http } = setup([1]);
    http.silent.add(1);
    const creating = track(client.resource(configMaps).create(settings));
    await clock.advance(9000);
    expect(creating.outcome).toBe('pending');
    await clock.advance(1000);
    expect(creating.outcome).toBe('ETIMEDOUT');
  });

  it('is noticed by a client that only watches', async () => {
    const { platform, clock, client, http, server } = setup([1, 2]);
    const informer = createInformer(client, platform, configMaps);
    const stop = new AbortController();
    void informer.run(stop.signal);
    await clock.advance(25_000);
    expect(http.requests.filter((request) => request.startsWith('2 '))).toEqual([]);
    http.silent.add(1);
    await clock.advance(13_000);
    expect(http.requests.at(-1)).toMatch(/^2 GET .*watch=true/);
    server.put('/api/v1/configmaps', settings);
    await clock.advance(0);
    expect(informer.lister.list()).toHaveLength(1);
    stop.abort();
  });
});
