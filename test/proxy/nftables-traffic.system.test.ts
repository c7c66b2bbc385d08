import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import type { EndpointSlice, Service } from '../../src/api/types/service.ts';
import { bridgeLink } from '../../src/cluster/agent/dns/dns-link.ts';
import { openDnsNamespace } from '../../src/cluster/agent/dns/dns-namespace.ts';
import { openProbeLink, probePorts } from '../../src/cluster/agent/probes/probe-link.ts';
import { BridgeNetwork } from '../../src/kubelet/network/bridge-network.ts';
import type { PodAddress } from '../../src/kubelet/runtime/pod-network.ts';
import { resetConnections } from '../../src/linux/connection-reset.ts';
import { searchPath } from '../../src/linux/network-commands.ts';
import { PolicyTable } from '../../src/network-policy/policy-table.ts';
import { noObjects } from '../../src/linux/nft-objects.ts';
import { osNamespaceSockets } from '../../src/platform/os/net/os-namespace-sockets.ts';
import { NftablesBackend } from '../../src/proxy/nftables-backend.ts';
import { buildProxyTable, diffProxyTables } from '../../src/proxy/proxy-table.ts';
import type { ProxyTable } from '../../src/proxy/proxy-table.ts';
import { TestHosts } from '../linux/test-hosts.ts';
import { withSocket, fetchFrom, fetchRepeatedly } from '../linux/traffic.ts';
import { requires } from '../requirements.ts';
import { serviceOf, sliceOf } from './objects.ts';

const podCidrsOf = (node: number) => [`10.244.${node + 1}.0/24`, `fd00:244:${node + 1}::/64`] as const;

/** The setup has two nodes with one server pod each, a client pod, and a third host outside the cluster. */
describe('Services through nftables', requires('test-hosts'), () => {
  let machines: TestHosts;
  let backends: readonly NftablesBackend[];
  let networks: readonly BridgeNetwork[];
  let tables: ProxyTable[];
  let near: PodAddress;
  let far: PodAddress;
  let client: PodAddress;
  const vip = '10.96.0.10';
  const node = '10.77.0.11';

  /** Applies a Service and its endpoints to each node's proxy. */
  async function applyService(
    service: Service,
    pods: readonly PodAddress[],
    targetPort = 8080,
  ): Promise<void> {
    const nodeOf = (ip: string): string => (ip === far.ips[0] ? 'h2' : 'h1');
    const isV6 = service.spec.clusterIP!.includes(':');
    const slice = sliceOf(
      pods.map(({ ips }) => ips[isV6 ? 1 : 0]!),
      [{ port: targetPort }],
    );
    const slices: EndpointSlice[] = [
      {
        ...slice,
        addressType: isV6 ? 'IPv6' : 'IPv4',
        ports: slice.ports!.map((port) => ({
          ...port,
          protocol: service.spec.ports?.[0]?.protocol ?? 'TCP',
        })),
        endpoints: slice.endpoints!.map((each) => ({ ...each, nodeName: nodeOf(each.addresses[0]!) })),
      },
    ];
    await Promise.all(
      backends.map(async (backend, i) => {
        const table = buildProxyTable([service], slices, { nodeName: `h${i + 1}` });
        await backend.apply(diffProxyTables(tables[i]!, table));
        tables[i] = table;
      }),
    );
  }
  const fromPod = (host: string, port: number, times = 1): Promise<readonly string[]> =>
    fetchRepeatedly(client.namespacePath!, host, port, times);
  const fromOutside = (host: string, port: number, times = 1): Promise<readonly string[]> =>
    fetchRepeatedly(machines.hosts[2]!.namespacePath!, host, port, times);

  beforeAll(async () => {
    machines = new TestHosts(3);
    const nodes = machines.hosts.slice(0, 2);
    networks = await Promise.all(
      nodes.map((commands, i) =>
        BridgeNetwork.open({
          commands,
          podCidrs: podCidrsOf(i),
          bridge: `${machines.prefix}-b${i + 1}`,
        }),
      ),
    );
    await networks[0]!.setRoutes([{ podCidr: '10.244.2.0/24', via: machines.addressOf(1) }]);
    await networks[1]!.setRoutes([{ podCidr: '10.244.1.0/24', via: machines.addressOf(0) }]);
    near = await networks[0]!.attach('near', []);
    client = await networks[0]!.attach('client', []);
    far = await networks[1]!.attach('far', []);
    await machines.serve(near.namespacePath!, 8080, 'near');
    await machines.serve(far.namespacePath!, 8080, 'far');
    backends = nodes.map(
      (commands, i) =>
        new NftablesBackend(machines.platform, {
          commands,
          podCidrs: podCidrsOf(i),
          serviceCidrs: ['10.96.0.0/16', 'fd00:96::/112'],
        }),
    );
    tables = [[], []];
  });
  afterAll(async () => {
    for (const backend of backends ?? []) await backend.close();
    machines?.[Symbol.dispose]();
  });

  it('balances connections over the endpoints, which see the client pod’s address', async () => {
    await applyService(serviceOf({ clusterIP: vip }), [near, far]);
    const responses = await fromPod(vip, 80, 30);
    expect(new Set(responses)).toEqual(new Set([`near ${client.ips[0]}`, `far ${client.ips[0]}`]));
  });

  it('returns probes without a process and despite NetworkPolicies, but not through a stateful firewall', async () => {
    const { platform, hosts } = machines;
    const links = [];
    for (const [i, network] of networks.entries()) {
      await openDnsNamespace(platform.logger, hosts[i], bridgeLink(network, undefined));
      links.push(
        await openProbeLink(platform, hosts[i], network, (path) => osNamespaceSockets(path, searchPath)),
      );
    }
    const policies = new PolicyTable(platform, hosts[1]);
    const isolated = ['ingress', 'egress'].map((side) => [
      `ip network-policy ${side}-pods { ${far.ips[0]}`,
      'drop',
    ]);
    await policies.apply({ ...noObjects, elements: new Map(isolated) });
    const returned = [];
    const socket = await links[0].open((_, from) => returned.push(from));
    onTestFinished(async () => {
      await Promise.all([socket.close(), policies.close()]);
      await hosts[1].nft('delete table ip network-policy');
    });
    const probes = [0, 1, 2].map((i) => ({ host: links[1].address, port: probePorts.first + i }));
    socket.send(new Uint8Array(1), probes[0]);
    await expect.poll(() => returned, { timeout: 10_000 }).toEqual([probes[0]]);
    await hosts[1].nft(
      'table inet other { chain c { type filter hook forward priority 0; ct state new drop; }; }',
    );
    socket.send(new Uint8Array(1), probes[1]);
    await hosts[1].nft('delete table inet other');
    socket.send(new Uint8Array(1), probes[2]);
    await expect.poll(() => returned, { timeout: 10_000 }).toEqual([probes[0], probes[2]]);
  });

  it('resets the idle connections to one pod, and no others', async () => {
    const server = `net.createServer((each) => each.on('error', () => {})).listen(8099, () => console.log('listens'))`;
    await Promise.all([near, far].map((pod) => machines.runNode(pod.namespacePath, server)));
    await applyService(serviceOf({ clusterIP: vip }), [far], 8099);
    const targets = [
      [vip, 80],
      [far.ips[0], 8099],
      [near.ips[0], 8099],
    ];
    let output = '';
    const script = `for (const [host, port] of ${JSON.stringify(targets)})
      net.connect(port, host, () => console.log('open')).on('error', () => console.log('reset', host));`;
    for (const { namespacePath } of [client, machines.hosts[0]])
      withSocket(namespacePath, script).on('data', (bytes) => (output += bytes));
    await expect.poll(() => output.match(/open/g), { timeout: 20_000 }).toHaveLength(6);
    await resetConnections(machines.hosts[0], far.ips[0]);
    await expect
      .poll(() => output.match(/(?<=reset ).*/g)?.toSorted(), { timeout: 10_000 })
      .toEqual([far.ips[0], far.ips[0], vip, vip]);
  });

  it('skips invalid and conflicting values, and applies the rest', async () => {
    const external = '192.0.2.9';
    const services = [
      serviceOf({ clusterIP: vip, externalIPs: [external, '192.0.2.10\nsecond line'] }),
      serviceOf(
        { clusterIP: '10.96.0.11', externalIPs: [external, vip], ports: [{ port: 80 }, { port: 0 }] },
        'x',
      ),
      serviceOf({ clusterIP: '10.96.0.12 }' }, 'y'),
    ];
    const slices = [
      sliceOf([near.ips[0], 'fd00::1', 'example.org']),
      sliceOf([far.ips[0]], [{ port: 70_000 }]),
      sliceOf([far.ips[0]], undefined, 'x'),
    ];
    const skipped = [];
    const table = buildProxyTable(services, slices, { nodeName: 'h1' }, new Map(), skipped);
    await backends[0].apply(diffProxyTables(tables[0], table));
    tables[0] = table;
    expect(new Set(skipped.map(({ value }) => value))).toEqual(
      new Set([
        '192.0.2.10\nsecond line',
        'fd00::1',
        'example.org',
        70_000,
        0,
        '10.96.0.12 }',
        external,
        vip,
      ]),
    );
    expect(await fromPod(vip, 80)).toEqual([expect.stringMatching(/^near /)]);
    expect(await fromPod(external, 80)).toEqual([expect.stringMatching(/^near /)]);
    expect(await fromPod('10.96.0.11', 80)).toEqual([expect.stringMatching(/^far /)]);
  });

  it('routes a pod to itself, and the node to pods', async () => {
    await applyService(serviceOf({ clusterIP: vip }), [near]);
    expect(await fetchFrom(near.namespacePath!, vip, 80)).toBe('near 10.244.1.1');
    expect(await fetchFrom(machines.hosts[0]!.namespacePath!, vip, 80)).toMatch(/^near /);
  });

  it('immediately rejects Services without endpoints, and unknown ports', async () => {
    await applyService(serviceOf({ clusterIP: vip }), []);
    expect(await fromPod(vip, 80)).toEqual(['refused']);
    await applyService(serviceOf({ clusterIP: vip }), [near]);
    expect(await fromPod(vip, 81)).toEqual(['refused']);
  });

  it('works over IPv6', async () => {
    const clusterIP = 'fd00:96::10';
    await applyService(serviceOf({ clusterIP, sessionAffinity: 'ClientIP' }), [near]);
    expect(await fromPod(clusterIP, 80)).toEqual([`near ${client.ips[1]}`]);
    expect(await fetchFrom(near.namespacePath!, clusterIP, 80)).toBe('near fd00:244:1::1');
    await applyService(serviceOf({ clusterIP }), []);
    expect(await fromPod(clusterIP, 80)).toEqual(['refused']);
  });

  it('keeps a client on its endpoint with session affinity', async () => {
    await applyService(serviceOf({ clusterIP: vip, sessionAffinity: 'ClientIP' }), [near, far]);
    expect(new Set(await fromPod(vip, 80, 12)).size).toBe(1);
  });

  it('serves node ports', async () => {
    const ports = [{ port: 80, nodePort: 30_080 }];
    await applyService(serviceOf({ clusterIP: vip, type: 'NodePort', ports }), [near, far]);
    const responses = await fromOutside(node, 30_080, 20);
    expect(new Set(responses)).toEqual(new Set([`near 10.244.1.1`, `far ${node}`]));
  });

  it('preserves the client’s address with externalTrafficPolicy Local, and uses only local pods', async () => {
    const ports = [{ port: 80, nodePort: 30_080 }];
    const spec = { clusterIP: vip, type: 'NodePort', ports, externalTrafficPolicy: 'Local' } as const;
    await applyService(serviceOf(spec), [near, far]);
    const outside = machines.addressOf(2);
    expect(new Set(await fromOutside(node, 30_080, 8))).toEqual(new Set([`near ${outside}`]));
    await applyService(serviceOf(spec), [near]);
    expect(await fromOutside(machines.addressOf(1), 30_080)).toEqual(['timeout']);
  });

  it('admits only the source ranges to a load balancer’s address', async () => {
    const balanced = (range: string): Service => ({
      ...serviceOf({ clusterIP: vip, type: 'LoadBalancer', loadBalancerSourceRanges: [range] }),
      status: { loadBalancer: { ingress: [{ ip: '192.0.2.7' }] } },
    });
    await machines.hosts[2]!.ip([`route replace 192.0.2.7 via ${node}`]);
    await applyService(balanced('10.77.0.0/24'), [near]);
    expect(await fromOutside('192.0.2.7', 80)).toEqual(['near 10.244.1.1']);
    await applyService(balanced('198.51.100.0/24'), [near]);
    expect(await fromOutside('192.0.2.7', 80)).toEqual(['timeout']);
  });

  it('stays within this node with internalTrafficPolicy Local', async () => {
    const spec = { clusterIP: vip, internalTrafficPolicy: 'Local' } as const;
    await applyService(serviceOf(spec), [near, far]);
    expect(new Set(await fromPod(vip, 80, 8))).toEqual(new Set([`near ${client.ips[0]}`]));
    await applyService(serviceOf(spec), [far]);
    expect(await fromPod(vip, 80)).toEqual(['timeout']);
  });

  it('moves a continuously sending UDP client to a new Service, and then to its next endpoint and port', async () => {
    for (const [name, { namespacePath }] of Object.entries({ near, far }))
      withSocket(
        namespacePath!,
        `socket.on('message', (_, { port, address }) => socket.send('${name}', port, address)).bind(8080)`,
      );
    let received = '';
    withSocket(
      machines.hosts[2]!.namespacePath!,
      `socket.on('message', (name) => console.log(String(name)));
       setInterval(() => socket.send('?', 30053, '${node}', () => console.log('asked')), 50)`,
    ).on('data', (text: Buffer) => (received += text.toString()));
    const waitForOutput = (word: string) =>
      expect.poll(() => received.includes(word), { timeout: 10_000 }).toBe(true);
    await waitForOutput('asked');
    const service = serviceOf({
      clusterIP: vip,
      type: 'NodePort',
      ports: [{ port: 53, nodePort: 30_053, protocol: 'UDP' }],
    });
    await applyService(service, [near]);
    await waitForOutput('near');
    await applyService(service, [far]);
    await waitForOutput('far');
    withSocket(
      far.namespacePath!,
      `socket.on('message', (_, { port, address }) => socket.send('moved', port, address)).bind(8081)`,
    );
    await applyService(service, [far], 8081);
    await waitForOutput('moved');
  });

  it('removes all rules of a deleted Service', async () => {
    await Promise.all(
      backends.map((backend, i) => backend.apply({ set: [], removed: tables[i]!.map(({ key }) => key) })),
    );
    tables = [[], []];
    await Promise.all(backends.map((backend) => backend.apply({ set: [], removed: [] })));
    const ruleset = await machines.hosts[0]!.run(['nft', 'list', 'ruleset']);
    expect(ruleset).not.toContain(vip);
  });
});
