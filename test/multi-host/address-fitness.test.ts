/** A pool's addresses beside a machine with a firewall, during an upgrade, on unfit holders, and without servers. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { findHolders, flushArpCache, holderFaults, runNft } from '../../sim/test-hosts/holder-faults.ts';
import { Caller, createWebService, servingWebPods, webPort } from '../../sim/test-hosts/service-calls.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { isNodeUsable } from '../../src/host/supervisor/verify.ts';
import { configMaps, nodes, services } from '../../src/client/resources.ts';
import { poolConfigMap } from '../../src/controllers/network/address-pool.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { release } from '../upgrade/builds.ts';
import { succeed } from './host-commands.ts';
import { TestCluster } from './test-cluster.ts';

const [apiIp, strangerIp, poolIp] = ['10.77.0.100', '10.77.0.200', '10.77.0.201'];
const eventually = (check) => vi.waitFor(check, { timeout: 90_000, interval: 250 });
const dropAll = 'table inet wall { chain input { type filter hook input priority 0; policy drop; }; }';
/** Like a slow device, the stranger is found only by the third request. */
const ignoreTwoProbes = `table arp slow {
  chain input { type filter hook input priority 0; arp daddr ip ${strangerIp} numgen inc mod 3 != 2 drop; }
}`;

async function startCluster(hosts, program) {
  const [servers, [outside, stranger]] = [hosts.all.slice(0, 3), hosts.all.slice(3)];
  const cluster = new TestCluster(servers[0], program);
  for (const host of servers) await cluster.startServer(host, ['--agent', '--virtual-ip', apiIp]);
  const api = cluster.client(...servers).withTimeout(10_000);
  await eventually(async () =>
    expect((await api.resource(nodes).list()).items.filter(isNodeUsable)).toHaveLength(3),
  );
  await createWebService(api);
  await succeed(stranger.run('ip', ['address', 'add', `${strangerIp}/24`, 'dev', 'eth0']));
  await runNft(stranger, dropAll);
  await runNft(stranger, ignoreTwoProbes);
  const connect = async (port, address = poolIp) =>
    (await outside.run('timeout', ['2', 'bash', '-c', `: </dev/tcp/${address}/${port}`])).code;
  const createPool = (addresses) =>
    api
      .resource(configMaps)
      .create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: poolConfigMap, data: { addresses } });
  const expose = (name, annotations = {}) =>
    api.resource(services).create({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, namespace: 'default', annotations },
      spec: { type: 'LoadBalancer', selector: { app: 'web' }, ports: [{ port: 80, targetPort: webPort }] },
    });
  await eventually(async () => expect((await servingWebPods(api)).size).toBe(3));
  return { servers, cluster, api, connect, createPool, expose };
}

/** The tests share one cluster, and run in order. The last four need its servers to be stopped. */
describe("a pool's addresses", { ...requires('test-hosts'), timeout: 200_000 }, () => {
  let hosts, outside, servers, cluster, api, connect, nodePort;
  const statusOf = async (name) => (await api.resource(services).get(name, 'default')).status;
  const expectReachable = () => eventually(async () => expect(await connect(80)).toBe(0));
  const expectHolders = (among, count) =>
    eventually(async () => expect(await findHolders(among, poolIp)).toHaveLength(count));
  const findHolder = async () => (await findHolders(servers, poolIp))[0];

  beforeAll(async () => {
    hosts = await TestHosts.create(5);
    outside = hosts.all[3];
    const started = await startCluster(hosts, undefined);
    ({ servers, cluster, api, connect } = started);
    await started.createPool(`${strangerIp}-${poolIp}`);
    nodePort = (await started.expose('pooled')).spec.ports[0].nodePort;
    await started.expose('pinned', { 'metallb.io/loadBalancerIPs': strangerIp });
    await expectReachable();
    // Without an announcement, the client would keep sending to the previous holder for as long as this.
    await succeed(outside.run('sysctl', ['net.ipv4.neigh.eth0.base_reachable_time_ms=3600000']));
  }, 400_000);
  afterAll(() => hosts?.close(), 60_000);

  it('skip one that another machine has', async () => {
    expect((await statusOf('pooled')).loadBalancer.ingress).toMatchObject([{ ip: poolIp }]);
  });

  it('are not taken from another machine for a Service that requests one', async () => {
    await eventually(async () =>
      expect(JSON.stringify(await statusOf('pinned'))).toContain('another machine has it'),
    );
    expect((await statusOf('pinned')).loadBalancer).toEqual({});
    expect(await findHolders(servers, strangerIp)).toEqual([]);
  });

  it("do not expose their holder's ports", async () => {
    expect(await Promise.all([6443, 2380, nodePort].map((port) => connect(port)))).toEqual([1, 1, 1]);
    expect(await connect(nodePort, servers[0].address)).toBe(0);
  });

  it("are not the source of their holder's own packets", async () => {
    const holder = await findHolder();
    await succeed(holder.run('ip', ['route', 'add', '10.88.0.0/24', 'dev', 'eth0']));
    await eventually(async () =>
      expect(await succeed(holder.run('ip', ['route', 'get', '10.88.0.1']))).toContain(
        `src ${holder.address}`,
      ),
    );
  });

  it('get their firewall rules back after a flush', async () => {
    await runNft(await findHolder(), 'delete table ip drydock-addresses');
    await eventually(async () => expect(await connect(6443)).toBe(1));
  });

  const causes = {
    forwarding: 'probes to the pods of all other nodes are lost',
    cable: 'eth0 is down or has no carrier',
  };
  it.each(Object.entries(holderFaults))('move off a holder with the fault %s', async (name, inject) => {
    await expectReachable();
    const holder = await findHolder();
    const clear = await inject(hosts, holder);
    try {
      await eventually(async () => {
        for (const address of [apiIp, poolIp]) {
          const holders = await findHolders(servers, address);
          expect(
            holders.map((each) => each === holder),
            address,
          ).toEqual([false]);
        }
        expect(await connect(80)).toBe(0);
      });
      await flushArpCache(outside);
      await expectReachable();
      if (name in causes)
        await eventually(async () =>
          expect((await cluster.run(holder, 'status')).stdout.replaceAll(/\s+/g, ' ')).toContain(
            causes[name],
          ),
        );
    } finally {
      await clear();
    }
    await eventually(async () => {
      expect(JSON.stringify(await api.resource(nodes).list())).not.toContain('pod-path-fault');
      expect((await servingWebPods(api)).size).toBe(3);
    });
  });

  it('serve without a failure while all servers stop', async () => {
    const caller = new Caller(outside, poolIp, 80);
    await eventually(() => expect(caller.isSteadySince(0)).toBe(true));
    const stoppedAt = Date.now();
    for (const host of servers) await cluster.processOf(host).stop();
    // Each round takes 3 s, so together they outlast the lifetime of an address that is not assigned again.
    for (let round = 0; round < 4; round++) {
      await flushArpCache(outside);
      const flushedAt = Date.now();
      await eventually(() => expect(caller.isSteadySince(flushedAt)).toBe(true));
    }
    await caller.process.stop();
    expect(caller.failuresSince(stoppedAt)).toEqual([]);
  });

  it("are announced again when their holder's hardware address changes", async () => {
    const mac = '02:00:00:00:00:77';
    await succeed((await findHolder()).run('ip', ['link', 'set', 'eth0', 'address', mac]));
    await eventually(async () =>
      expect(await succeed(outside.run('ip', ['neighbor', 'show', poolIp]))).toContain(mac),
    );
  });

  it('have a holder on each side of a partition, and one after it', async () => {
    await hosts.partition(await findHolder());
    await expectHolders(servers, 2).finally(() => hosts.heal());
    await expectHolders(servers, 1);
  });

  it('move off a host that crashes', async () => {
    const lost = await findHolder();
    await lost.crash({ silently: true });
    servers = servers.filter((host) => host !== lost);
    await expectHolders(servers, 1);
    await flushArpCache(outside);
    await expectReachable();
  });

  it('leave nothing on a host after `uninstall`', async () => {
    const holder = await findHolder();
    await succeed(cluster.run(holder, 'uninstall', '--yes', '--force'));
    expect(await findHolders([holder], poolIp)).toEqual([]);
    expect(await runNft(holder, 'list tables')).not.toContain('drydock-addresses');
  });
});

it(
  'never shares an address with a server of the last release',
  { ...requires('release', 'test-hosts'), timeout: 600_000 },
  async () => {
    const installed = [process.execPath, release.program];
    const hosts = await TestHosts.create(5);
    onTestFinished(() => hosts.close(), 60_000);
    const { servers, cluster, connect, createPool, expose } = await startCluster(hosts, installed);
    await createPool(poolIp);
    await expose('pooled');
    await eventually(async () => expect(await connect(80)).toBe(0));
    // The kernels report every change, so that even a short overlap shows.
    const held = new Set();
    const overlaps = [];
    for (const host of servers) {
      for (const address of [apiIp, poolIp])
        if ((await findHolders([host], address)).length > 0) held.add(`${address} ${host.name}`);
      host.start('ip', ['-o', 'monitor', 'address', 'dev', 'eth0'], (text) => {
        for (const [, deleted, address] of text.matchAll(/^(Deleted )?.* inet (\S+)\/32/gm)) {
          if (deleted) held.delete(`${address} ${host.name}`);
          else held.add(`${address} ${host.name}`);
          if ([...held].filter((each) => each.startsWith(address)).length > 1) overlaps.push([...held]);
        }
      });
    }
    const restart = async (host) => {
      await cluster.processOf(host).stop();
      await cluster.startServer(host, ['--virtual-ip', apiIp]);
      await cluster.processOf(host).waitForOutput('kubelet started', 60_000);
      await eventually(async () => expect([await connect(80), await connect(6443, apiIp)]).toEqual([0, 0]));
    };
    installed[1] = drydock;
    for (const host of servers) await restart(host);
    expect(overlaps).toEqual([]);
  },
);
