/** The addresses that hosts choose without flags, and joins with addresses that cannot work. */
import { describe, expect, it, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { nodes } from '../../src/client/resources.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

/** As with Vagrant, every host has this address, and its default route there. */
const natInterface = `ip link add nat0 type veth peer name nat1
ip address add 10.0.2.15/24 dev nat0
ip link set nat0 up
ip link set nat1 up
ip route add default via 10.0.2.2`;

/** Another address of the first server, which stands for a load balancer. */
const balancer = '10.77.0.100';

const closePort = (port) =>
  `nft 'table inet closed { chain input { type filter hook input priority 0; tcp dport ${port} reject with tcp reset; }; }'`;
const openPorts = 'nft delete table inet closed';

async function sh(host, script) {
  const { code, stdout, stderr } = await host.run('sh', ['-ec', script]);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function expectNodes(client, expected) {
  const summarize = ({ metadata, status }) =>
    [
      metadata.name,
      status.addresses.find(({ type }) => type === 'InternalIP').address,
      status.conditions.find(({ type }) => type === 'Ready').status,
    ].join(' ');
  await vi.waitFor(
    async () => expect((await client.resource(nodes).list()).items.map(summarize)).toEqual(expected),
    { timeout: 90_000, interval: 200 },
  );
}

describe('the address of a host', { ...requires('test-hosts'), timeout: 300_000 }, () => {
  it('is the one from which it reaches the cluster, and a join that cannot work changes nothing', async () => {
    await using hosts = await TestHosts.create(5);
    const [h1, h2, h3, h4, h5] = hosts.all;
    for (const host of hosts.all) await sh(host, natInterface);
    const cluster = new TestCluster(h1);
    async function failedJoin(host, role, ...flags) {
      const join = ['--server', h1.address, '--token', cluster.token(role)];
      const { code, stderr } = await cluster.run(host, role, ...join, ...flags);
      expect(code, stderr).toBe(1);
      return stderr;
    }

    await cluster.startServer(h1);
    expect(await failedJoin(h2, 'server')).toContain(
      `restart the server with --advertise-address ${h1.address}`,
    );
    await cluster.processOf(h1).stop();
    await cluster.startServer(h1, ['--tls-san', h1.address]);
    for (const stderr of await Promise.all([failedJoin(h2, 'server'), failedJoin(h3, 'agent')]))
      expect(stderr).toMatch(/advertises 10.0.2.15:\d+, but this host has.*restart that server with --adv/);
    await cluster.processOf(h1).stop();
    await cluster.startServer(h1, ['--advertise-address', h1.address, '--tls-san', balancer]);

    const server = await failedJoin(h2, 'server', '--node-ip', '10.0.2.15');
    expect(server).toContain('at 10.0.2.15:2380 (another host responds at that address)');
    expect(await failedJoin(h2, 'server', '--node-ip', h1.address)).toContain('another --advertise-address');
    for (const [host, port] of [
      [h1, 2380],
      [h2, 2380],
      [h2, 6443],
    ]) {
      await sh(host, closePort(port));
      expect(await failedJoin(h2, 'server')).toMatch(new RegExp(`${host.address}:${port}.*open TCP port`));
      await sh(host, openPorts);
    }
    const { stdout } = await cluster.run(h1, 'status');
    expect(new Set(stdout.match(/\bh\d\b/g))).toEqual(new Set(['h1']));

    await Promise.all([cluster.startServer(h2, ['--agent']), cluster.startAgent(h3)]);
    await expectNodes(cluster.client(h1), [`h2 ${h2.address} True`, `h3 ${h3.address} True`]);
    expect(await failedJoin(h3, 'agent', '--name', 'twin', '--data-dir', '/var/lib/twin')).toContain(
      'because the node h3 has it',
    );

    // These two agents are accepted, because they work through their tunnels.
    await sh(h1, `ip address add ${balancer}/24 dev eth0`);
    for (const { address } of [h1, h2]) await sh(h5, `ip route add prohibit ${address}`);
    const unreachable = cluster.launchAgent(h4, true, ['--node-ip', '10.0.2.15']);
    const balanced = cluster.launchAgent(h5, false, [
      '--server',
      balancer,
      '--token',
      cluster.token('agent'),
    ]);
    await Promise.all([unreachable.ready, balanced.ready]);
    expect(unreachable.process.output).toContain(`restart with --advertise-address ${h4.address}`);
    expect(balanced.process.output).toContain('pods on this node cannot reach the API');
    expect(balanced.process.output).toContain(`server=${h5.address}:10250`);
  });

  it('is its lasting IPv6 address if it has no IPv4', async () => {
    await using hosts = await TestHosts.create(1);
    const [host] = hosts.all;
    host.address = 'fd77::11';
    await sh(
      host,
      `ip -4 address flush dev eth0
      echo 0 >/proc/sys/net/ipv6/conf/eth0/accept_dad
      echo 2 >/proc/sys/net/ipv6/conf/eth0/use_tempaddr
      ip address add fd77::11/64 dev eth0 nodad mngtmpaddr
      ip route add default via fd77::1`,
    );
    expect(await sh(host, 'ip -6 address show temporary')).toContain('fd77:');
    const cluster = new TestCluster(host);
    await cluster.startServer(host, ['--agent']);
    await expectNodes(cluster.client(host), ['h1 fd77::11 True']);
    expect((await cluster.client(host).resource(nodes).get('h1')).spec.podCIDR).toBe('fd00:10:244::/64');
  });
});
