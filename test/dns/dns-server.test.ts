import { Resolver } from 'node:dns/promises';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';

import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import type { EndpointSlice, Service } from '../../src/api/types/service.ts';
import { ObjectStore } from '../../src/client/object-store.ts';
import { ClusterZone } from '../../src/dns/cluster-zone.ts';
import { recordTypes, writeQuery } from '../../src/dns/dns-message.ts';
import { DnsServer } from '../../src/dns/dns-server.ts';
import { FrameReader, framed } from '../../src/dns/frames.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { OsDatagrams } from '../../src/platform/os/net/os-datagrams.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { silent } from '../kubelet/worlds.ts';
import { serviceOf, sliceOf } from '../proxy/objects.ts';

/** These tests use a real resolver (c-ares) as the client. */
describe('cluster DNS', () => {
  const platform = createOsPlatform({ hostname: 'dns', logger: silent });
  const resolver = new Resolver({ timeout: 2000, tries: 1 });
  const servers: DnsServer[] = [];
  let isReady = true;

  async function start(
    domain: string,
    services: readonly Service[],
    slices: readonly EndpointSlice[],
    upstream: readonly DnsServer[],
  ): Promise<DnsServer> {
    const [serviceStore, sliceStore] = [new ObjectStore<Service>(), new ObjectStore<EndpointSlice>()];
    for (const service of services) serviceStore.set(`default/${service.metadata.name}`, service);
    for (const slice of slices) sliceStore.set(`default/${slice.metadata.name}`, slice);
    const server = await DnsServer.open(platform, {
      listen: { host: '127.0.0.1', port: 0 },
      datagrams: new OsDatagrams(),
      zone: new ClusterZone({ domain, services: serviceStore, slices: sliceStore }),
      isReady: () => isReady,
      upstream: () => upstream.map(({ address }) => address),
    });
    servers.push(server);
    return server;
  }

  beforeAll(async () => {
    const crowd = Array.from({ length: 120 }, (_, i) => `10.244.3.${i + 1}`);
    const upstreamServer = await start('example', [serviceOf({ clusterIP: '192.0.2.80' }, 'www')], [], []);
    const named = sliceOf(['10.244.1.2', '!10.244.1.3', '10.244.1.4'], [{ name: 'db', port: 5432 }], 'db');
    const [first, ...others] = named.endpoints!;
    const cluster = await start(
      'cluster.local',
      [
        serviceOf({ clusterIPs: ['127.96.0.10', 'fd01::10'], ports: [{ name: 'http', port: 80 }] }),
        serviceOf({ clusterIP: 'None', ports: [{ name: 'db', port: 5432 }] }, 'db'),
        serviceOf({ clusterIP: 'None' }, 'crowd'),
        serviceOf({ clusterIP: 'None' }, 'empty'),
        serviceOf({ type: 'ExternalName', externalName: 'www.default.svc.example.' }, 'outside'),
      ],
      [
        { ...named, endpoints: [{ ...first!, hostname: 'db-0' }, ...others] },
        sliceOf(crowd, undefined, 'crowd'),
      ],
      [upstreamServer],
    );
    resolver.setServers([`127.0.0.1:${cluster.address.port}`]);
  });
  afterAll(async () => {
    for (const server of servers) await server.close();
  });

  const zone = 'default.svc.cluster.local';

  it('resolves a Service to its addresses in both families', async () => {
    expect(await resolver.resolve4(`web.${zone}`)).toEqual(['127.96.0.10']);
    expect(await resolver.resolve4(`WEB.${zone}`)).toEqual(['127.96.0.10']);
    expect(await resolver.resolve6(`web.${zone}`)).toEqual(['fd01::10']);
    expect(await resolver.resolveSrv(`_http._tcp.web.${zone}`)).toMatchObject([
      { name: `web.${zone}`, port: 80 },
    ]);
    expect(await resolver.reverse('127.96.0.10')).toEqual([`web.${zone}`]);
    expect(await resolver.reverse('fd01::10')).toEqual([`web.${zone}`]);
  });

  it('resolves a headless Service to its ready pods', async () => {
    expect((await resolver.resolve4(`db.${zone}`)).toSorted()).toEqual(['10.244.1.2', '10.244.1.4']);
    expect(await resolver.resolve4(`db-0.db.${zone}`)).toEqual(['10.244.1.2']);
    expect(await resolver.reverse('10.244.1.2')).toEqual([`db-0.db.${zone}`]);
    const pods = (await resolver.resolveSrv(`_db._tcp.db.${zone}`)).map(
      ({ name, port }) => `${name}:${port}`,
    );
    expect(pods.toSorted()).toEqual([`10-244-1-4.db.${zone}:5432`, `db-0.db.${zone}:5432`]);
  });

  it('serves a large response over TCP', async () => {
    expect(await resolver.resolve4(`crowd.${zone}`)).toHaveLength(120);
  });

  it('serves SRV records for peers without a port name, and NXDOMAIN until one is ready', async () => {
    const peers = (await resolver.resolveSrv(`db.${zone}`)).map(({ name }) => name);
    expect(peers.toSorted()).toEqual([`10-244-1-4.db.${zone}`, `db-0.db.${zone}`]);
    await expect(resolver.resolve4(`empty.${zone}`)).rejects.toMatchObject({ code: 'ENOTFOUND' });
  });

  it('responds to all pipelined queries after the client half-closes, then closes', async () => {
    const names = ['www.default.svc.example', ...Array.from({ length: 200 }, () => `crowd.${zone}`)];
    const queries = names.map((name, id) => framed(writeQuery(id, name, recordTypes.A)));
    const answers = await buffer(connect(servers.at(-1)!.address).end(Buffer.concat(queries)));
    expect(new FrameReader().push(answers).map((answer) => answer[1])).toEqual([...names.keys()]);
  });

  it('follows ExternalName aliases, and forwards other names upstream', async () => {
    expect(await resolver.resolve4(`outside.${zone}`)).toEqual(['192.0.2.80']);
    expect(await resolver.resolve4('www.default.svc.example')).toEqual(['192.0.2.80']);
  });

  it('distinguishes NXDOMAIN from a name without records of the type', async () => {
    await expect(resolver.resolve4(`missing.${zone}`)).rejects.toMatchObject({ code: 'ENOTFOUND' });
    await expect(resolver.resolve4(`_tcp.web.${zone}`)).rejects.toMatchObject({ code: 'ENODATA' });
    await expect(resolver.resolve4('default.svc.cluster.local')).rejects.toMatchObject({ code: 'ENODATA' });
    expect(await resolver.resolve4('10-244-1-9.default.pod.cluster.local')).toEqual(['10.244.1.9']);
    expect(await resolver.resolveTxt('dns-version.cluster.local')).toEqual([['1.1.0']]);
  });

  it('returns SERVFAIL instead of NXDOMAIN until the caches have synced', async () => {
    isReady = false;
    await expect(resolver.resolve4(`missing.${zone}`)).rejects.toMatchObject({ code: 'ESERVFAIL' });
    isReady = true;
  });
});

describe('a DNS server', () => {
  const serverName = 'kube-dns.kube-system.svc.cluster.local';

  async function open(zone, { upstream = [], containment, ...more } = {}) {
    const platform = createOsPlatform({ hostname: 'dns', logger: silent });
    const server = await DnsServer.open(
      { ...platform, containment: containment ?? platform.containment },
      {
        listen: { host: '127.0.0.1', port: 0 },
        datagrams: new OsDatagrams(),
        zone,
        isReady: () => true,
        upstream: () => upstream,
        ...more,
      },
    );
    onTestFinished(() => server.close());
    const resolver = new Resolver({ timeout: 10_000, tries: 1 });
    resolver.setServers([`127.0.0.1:${server.address.port}`]);
    return { resolver, address: server.address };
  }

  function zoneWith(services = new ObjectStore()) {
    return new ClusterZone({
      domain: 'cluster.local',
      services,
      slices: new ObjectStore(),
      serverAddress: '10.244.1.1',
    });
  }

  it('resolves kube-dns to itself unless a Service has that name', async () => {
    const services = new ObjectStore();
    const { resolver } = await open(zoneWith(services));
    expect(await resolver.resolve4(serverName)).toEqual(['10.244.1.1']);
    await expect(resolver.resolve4('kube-dns.default.svc.cluster.local')).rejects.toMatchObject({
      code: 'ENOTFOUND',
    });
    services.set('kube-system/kube-dns', serviceOf({ clusterIP: '10.96.0.10' }, 'kube-dns'));
    expect(await resolver.resolve4(serverName)).toEqual(['10.96.0.10']);
  });

  it('holds a query during startup, and responds from the synced caches', async () => {
    const [services, startup] = [new ObjectStore(), Promise.withResolvers()];
    const isReady = vi.fn(() => false);
    const { resolver } = await open(zoneWith(services), { isReady, startup: startup.promise });
    const addresses = resolver.resolve4('web.default.svc.cluster.local');
    await vi.waitFor(() => expect(isReady).toHaveBeenCalled(), 10_000);
    services.set('default/web', serviceOf({ clusterIP: '10.96.0.80' }));
    isReady.mockReturnValue(true);
    startup.resolve();
    expect(await addresses).toEqual(['10.96.0.80']);
  });

  it('reaches an IPv4 upstream server that follows an IPv6 one', async () => {
    const { address } = await open(zoneWith());
    const upstream = [{ host: '::1', port: address.port }, address];
    const { resolver } = await open({ resolve: () => undefined }, { upstream });
    expect(await resolver.resolve4(serverName)).toEqual(['10.244.1.1']);
  });

  it.each([
    ['a truncated response', 'large.test', 100],
    ['another ExternalName', 'second.default.svc.cluster.local', 100],
    ['SERVFAIL', 'broken.test', 'ESERVFAIL'],
    ['a loop', 'first.default.svc.cluster.local', 'ESERVFAIL'],
  ])('handles an ExternalName that leads to %s', async (_, target, expected) => {
    const answers = Array.from({ length: 100 }, (__, i) => ({
      type: 'A',
      name: 'large.test',
      data: `192.0.2.${i}`,
    }));
    const outside = await open({
      resolve: (name) =>
        name === 'large.test' ? { code: 'NOERROR', answers } : { code: 'SERVFAIL', answers: [] },
    });
    const services = new ObjectStore();
    for (const [name, externalName] of Object.entries({ first: target, second: 'large.test' }))
      services.set(`default/${name}`, serviceOf({ type: 'ExternalName', externalName }, name));
    const { resolver } = await open(zoneWith(services), { upstream: [outside.address] });
    const result = resolver.resolve4('first.default.svc.cluster.local');
    expect(
      await result.then(
        ({ length }) => length,
        ({ code }) => code,
      ),
    ).toBe(expected);
  });

  it('responds with SERVFAIL to a query that throws, and keeps serving', async () => {
    const zone = zoneWith();
    const resolve = (name, type) => {
      if (name.startsWith('bug.')) throw new TypeError('injected');
      return zone.resolve(name, type);
    };
    const contained = [];
    const { resolver } = await open(
      { resolve },
      { containment: { contain: (_, error) => contained.push(error.message) } },
    );
    await expect(resolver.resolve4('bug.cluster.local')).rejects.toMatchObject({ code: 'ESERVFAIL' });
    expect(await resolver.resolve4(serverName)).toEqual(['10.244.1.1']);
    expect(new Set(contained)).toEqual(new Set(['injected']));
  });
});

it('chooses another port if the free UDP port is taken for TCP', async () => {
  const platform = createOsPlatform({ hostname: 'dns', logger: silent });
  const listen = vi.spyOn(platform.network.streams, 'listen');
  listen.mockRejectedValueOnce(new NetworkError('EADDRINUSE', 'the port is in use'));
  const server = await DnsServer.open(platform, {
    listen: { host: '127.0.0.1', port: 0 },
    datagrams: new OsDatagrams(),
    zone: new ClusterZone({ domain: 'test', services: new ObjectStore(), slices: new ObjectStore() }),
    isReady: () => true,
    upstream: () => [],
  });
  onTestFinished(() => server.close());
  expect(listen).toHaveBeenCalledTimes(2);
  expect(listen).toHaveBeenLastCalledWith(server.address, expect.any(Function));
});
