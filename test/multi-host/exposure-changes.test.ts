/**
 * Nodes that join, upgrade, move and leave a cluster on two subnets. h1 is a server without an agent, h2 and h3
 * share its subnet, and h4 and h5 are behind a router. The tests are consecutive steps.
 */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { pods } from '../../src/client/resources.ts';
import { Containerd } from '../kubelet/runtime/containerd.ts';
import { requires } from '../requirements.ts';
import { setUpContainerdNetwork } from './containerd-network.ts';
import { ExposureCluster, millisMax, until } from './exposure-cluster.ts';
import { probePorts } from './network-probe.ts';

const device = 'drydock0-vx';
const needs = requires('test-hosts', 'kubectl', 'release', 'containerd');

describe('a changing cluster on two subnets', { ...needs, timeout: 3 * millisMax }, () => {
  let lab, containerd;
  let h1, h2, h3, h4, h5;
  let two, three, four, outside;

  const output = async (host, command) => (await host.run('sh', ['-c', command])).stdout;
  const tunnelsOf = async (host) =>
    (await output(host, `bridge fdb show dev ${device}`)).match(/(?<=dst )\S+/g)?.toSorted() ?? [];
  const restartAgent = async (host, ...flags) => {
    await lab.cluster.processOf(host).stop('SIGTERM');
    await lab.cluster.launchAgent(host, false, flags).ready;
  };

  beforeAll(async () => {
    lab = await ExposureCluster.create(5, ['h4', 'h5']);
    [h1, h2, h3, h4, h5] = lab.hosts.all;
    await Promise.all([lab.cluster.startAgent(h2), lab.cluster.startAgent(h3)]);
    [two, three, outside] = await Promise.all([
      lab.startPod('two', h2),
      lab.startPod('three', h3),
      lab.startHostProbe(h5),
    ]);
  }, 3 * millisMax);

  afterAll(async () => {
    await lab?.hosts.close();
    await containerd?.stop();
  }, millisMax);

  it('uses direct routes and opens no UDP port while all nodes share a subnet', async () => {
    await until(() => two.tcp(three.ip)).toBe(`three ${two.ip} 1`);
    expect(await output(h2, 'ip link; cat /proc/net/udp')).not.toMatch(/drydock0-vx|:2118 /);
  });

  it('tunnels to a node behind the router once its agent allows VXLAN, also for its running pods', async () => {
    await lab.cluster.launchAgent(h4, true, ['--pod-network-backend', 'host-gw']).ready;
    four = await lab.startPod('four', h4);
    await lab.cluster.processOf(h2).waitForOutput('nodes in different subnets need VXLAN', millisMax);
    expect([await tunnelsOf(h2), await two.tcp(three.ip)]).toEqual([[], `three ${two.ip} 1`]);
    await restartAgent(h4);
    await until(() => two.tcp(four.ip)).toBe(`four ${two.ip} 1`);
    expect(await four.tcp(two.ip, probePorts.http, 3_000_000)).toBe(`two ${four.ip} 3000000`);
    expect(await tunnelsOf(h2)).toEqual([h4.address]);
    await until(() => tunnelsOf(h4)).toEqual([h2.address, h3.address]);
    await until(() => lab.kubectl(`get --raw ${four.path}/`)).toMatch(/^four /);
  });

  it('accepts VXLAN only from the other ends of its tunnels', async () => {
    const counter =
      'add table ip seen; add chain ip seen input { type filter hook input priority 10; }; add rule ip seen input udp dport 8472 udp length 77 counter';
    await h2.run('nft', [counter]);
    const send = `const packet = Buffer.alloc(69); packet[0] = 8; packet[6] = 220;
      require('dgram').createSocket('udp4').send(packet, 8472, '${h2.address}', () => process.exit())`;
    const inPod = `ip netns exec "$(ls -I drydock0-dns /run/netns)" "$@"`;
    await h5.run(process.execPath, ['-e', send]);
    expect(await h4.run('sh', ['-c', inPod, 'sh', process.execPath, '-e', send])).toMatchObject({ code: 0 });
    await h4.run(process.execPath, ['-e', send]);
    await until(() => output(h2, 'nft list table ip seen')).toContain('packets 1 ');
  });

  it('switches two nodes of one subnet to VXLAN and back', async () => {
    await restartAgent(h3, '--pod-network-backend', 'vxlan');
    await until(() => tunnelsOf(h2)).toEqual([h3.address, h4.address]);
    await until(() => two.tcp(three.ip)).toBe(`three ${two.ip} 1`);
    await restartAgent(h3);
    await until(() => tunnelsOf(h2)).toEqual([h4.address]);
    await until(() => two.tcp(three.ip)).toBe(`three ${two.ip} 1`);
  });

  it('restores a deleted device and flushed rules', async () => {
    await output(h4, `ip link delete ${device}; nft flush ruleset`);
    await until(() => two.tcp(four.ip)).toBe(`four ${two.ip} 1`);
    await until(() => output(h4, 'nft list set ip drydock0 tunnels')).toContain(
      `${h2.address} . ${h4.address}`,
    );
  });

  it('lists the external address of a node, and serves what a NAT device forwards from it', async () => {
    await lab.createService('web', 'two', 80);
    await restartAgent(h3, '--node-external-ip', '203.0.113.3');
    await until(() => lab.addressesOf('web')).toEqual([h2.address, h4.address, '203.0.113.3']);
    await until(() => outside.tcp(h3.address, 80)).toMatch(/^two /);
    await restartAgent(h3);
    await until(() => lab.addressesOf('web')).toEqual([h2.address, h3.address, h4.address]);
  });

  it('follows a node to a new address, on a link with a smaller MTU', async () => {
    const address = '10.78.0.44';
    await lab.cluster.processOf(h4).stop('SIGTERM');
    await until(() => lab.addressesOf('web')).toEqual([h2.address, h3.address]);
    await output(
      h4,
      `ip address flush dev eth0; ip address add ${address}/24 dev eth0; ip route add default via 10.78.0.1 mtu 1400; ip link set eth0 mtu 1400`,
    );
    await lab.cluster.launchAgent(h4, false, ['--advertise-address', address]).ready;
    await until(() => tunnelsOf(h2)).toEqual([address]);
    await until(() => two.tcp(four.ip, probePorts.http, 3_000_000)).toBe(`four ${two.ip} 3000000`);
    expect(await output(h4, `ip link show ${device}`)).toContain('mtu 1350');
    await until(() => outside.tcp(address, 80, 1_000_000)).toMatch(/^two /);
  });

  it('connects a pod of containerd', async () => {
    containerd = await Containerd.start(h5);
    await containerd.importShell('drydock.test/shell:1');
    await lab.cluster.launchAgent(h5, true, [
      '--runtime',
      'containerd',
      '--container-runtime-endpoint',
      containerd.socket,
    ]).ready;
    await setUpContainerdNetwork(lab, h5, containerd);
    const script =
      'busybox dd if=/dev/zero of=/tmp/large bs=1000 count=3000; exec busybox httpd -f -p 80 -h /tmp';
    const containers = [
      {
        name: 'main',
        image: 'drydock.test/shell:1',
        command: ['sh', '-c', script],
        readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1 },
      },
    ];
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'five' },
      spec: { nodeName: h5.name, containers, terminationGracePeriodSeconds: 0 },
    };
    await lab.client.resource(pods).create(pod, 'default');
    const { status } = await lab.readyPod('five');
    expect(await output(h5, 'ip -all netns exec ip route')).toMatch(/default via .* mtu 1450/);
    expect(
      await output(
        h2,
        `ip netns exec "$(ls -I drydock0-dns /run/netns)" busybox wget -qO- http://${status.podIP}/large | wc -c`,
      ),
    ).toBe('3000000\n');
    await until(() => lab.sentBytesOf('five', h5)).toBeGreaterThan(3_000_000);
  });

  it('removes the device from an uninstalled node, and from the others once the last remote node is deleted', async () => {
    for (const host of [h4, h5]) await lab.cluster.processOf(host).stop('SIGTERM');
    expect(await lab.cluster.run(h4, 'uninstall', '--yes')).toMatchObject({ code: 0 });
    expect(await output(h4, 'ip link; ip route; nft list ruleset')).not.toContain('drydock');
    await lab.kubectl('delete node h4 h5');
    await until(() => output(h2, 'ip link')).not.toContain(device);
    expect(await two.tcp(three.ip)).toBe(`three ${two.ip} 1`);
  });

  it('withdraws the addresses of load balancers with --disable servicelb', async () => {
    await lab.cluster.processOf(h1).stop('SIGTERM');
    await lab.cluster.launchServer(h1, ['--disable', 'servicelb']).ready;
    await until(() => lab.addressesOf('web')).toEqual([]);
    // h5 cannot be the client, because its stopped agent has left its rules in place.
    await until(() => three.tcp(h2.address, 80)).toBe('ECONNREFUSED');
  });
});
