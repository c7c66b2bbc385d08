/** The pod network, Services and NetworkPolicies come back after another program has changed the kernel's state. */

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { BridgeNetwork } from '../../src/kubelet/network/bridge-network.ts';
import { harmfulEventFilter, repairPodNetwork } from '../../src/kubelet/network/network-repair.ts';
import { NftMonitor, nftMonitorPrograms } from '../../src/linux/nft-monitor.ts';
import { barrierTable, FlushBarrier } from '../../src/network-policy/flush-barrier.ts';
import { policyObjects, replyObjects } from '../../src/network-policy/policy-rules.ts';
import { PolicyTable } from '../../src/network-policy/policy-table.ts';
import { NftablesBackend } from '../../src/proxy/nftables-backend.ts';
import { requires } from '../requirements.ts';
import { TestHosts } from './test-hosts.ts';
import { fetchFrom } from './traffic.ts';

const patiently = { timeout: 20_000, interval: 50 };
const shellIn = (path, script) =>
  execFileSync('nsenter', [`--net=${path}`, 'sh', '-ec', script], { encoding: 'utf8' });

it.each([
  [true, '[ROUTE]Deleted 10.244.2.0/24 via 10.0.0.2 dev eth0 proto 220'],
  [true, '[ADDR]Deleted 2: eth0    inet 10.0.0.1/24 scope global eth0'],
  [true, '[LINK]2: eth0@if3: <BROADCAST,MULTICAST> mtu 1500 state DOWN'],
  [true, '[NEIGH]Deleted 10.244.2.1 dev drydock0-vx lladdr 02:dd:00:00:00:01 PERMANENT'],
  [true, '[NETCONF]inet all forwarding off'],
  [false, '[ROUTE]10.244.2.0/24 via 10.0.0.2 dev eth0 proto 220'],
  [false, '[LINK]Deleted 9: drydock0-17@if2: <BROADCAST,MULTICAST> mtu 1500'],
  [false, '[NEIGH]Deleted 10.244.1.17 dev drydock0 lladdr 02:00:00:00:00:01 STALE'],
])('repairs the links: %s after %s', (isHarmful, line) => {
  expect(harmfulEventFilter('drydock0')(line)).toBe(isHarmful);
});

describe.each(nftMonitorPrograms)('the nftables monitor with %s', requires('test-hosts'), (...program) => {
  it("reports other programs' changes of a watched table, and only those", async () => {
    using machines = new TestHosts(1);
    const [commands] = machines.hosts;
    const monitor = new NftMonitor(machines.platform, commands);
    const changed = [];
    for (const name of ['own', 'first', 'last']) monitor.watch(name, () => changed.push(name));
    const stop = new AbortController();
    const running = monitor.run(stop.signal, [program]);
    await monitor.ready;
    await commands.nft('add table ip own\nadd table ip6 first\nadd chain ip6 first c\n');
    shellIn(
      commands.namespacePath,
      'nft add table ip other; nft delete chain ip6 first c; nft add table ip last',
    );
    await expect.poll(() => changed, patiently).toEqual(['first', 'last']);
    stop.abort();
    await running;
  });
});

describe('a node', requires('test-hosts'), () => {
  const stop = new AbortController();
  const [tasks, children, pods] = [[], [], {}];
  let machines, commands, network, bridge, monitor, services, policies, stateDirectory, inputs, intact;
  let routeSyncs = 0;
  const shell = (script) => shellIn(commands.namespacePath, script.replaceAll('BRIDGE', bridge));
  /** The kernel's state, without the order of tables and the chains that check every packet. */
  const state = () =>
    shell(`for table in BRIDGE kube-proxy; do nft list table ip $table 2>&1 | sort; done
      nft list map ip network-policy ingress-pods 2>&1 | sort; nft list chain ip network-policy ingress/default/web 2>&1 | sort
      ip route | grep -o '.* dev BRIDGE .* src [0-9.]*' | sort; ip -o link | grep -c 'master BRIDGE' | sort; cd /proc/sys/net
      cat ipv4/ip_forward ipv4/conf/all/send_redirects ipv4/conf/BRIDGE/route_localnet netfilter/*_close_wait 2>&1 | cat`);

  beforeAll(async () => {
    machines = new TestHosts(2);
    const { platform } = machines;
    [commands] = machines.hosts;
    bridge = `${machines.prefix}-b1`;
    stateDirectory = mkdtempSync(join(tmpdir(), 'drydock-repair-'));
    network = await BridgeNetwork.open({ commands, podCidrs: ['10.244.1.0/24'], bridge });
    const hostPorts = [
      { protocol: 'TCP', hostPort: 8000, containerPort: 8080 },
      { protocol: 'TCP', hostIP: '127.0.0.1', hostPort: 8001, containerPort: 8080 },
    ];
    for (const name of ['web', 'friend', 'stranger'])
      pods[name] = await network.attach(name, name === 'friend' ? hostPorts : []);
    await Promise.all(['web', 'friend'].map((name) => machines.serve(pods[name].namespacePath, 8080, name)));
    monitor = new NftMonitor(platform, commands);
    const sandbox = { state: 'Ready', ip: pods.friend.ips[0], config: { hostPorts } };
    const runtime = { listPodSandbox: async () => [sandbox] };
    const routes = { resync: () => routeSyncs++ };
    tasks.push(
      monitor.run(stop.signal),
      repairPodNetwork(
        platform,
        { commands, monitor, network, routes, runtime, sysctlMillis: 1000 },
        stop.signal,
      ),
    );
    const cidrs = { podCidrs: ['10.244.1.0/24'], serviceCidrs: ['10.96.0.0/16'] };
    services = new NftablesBackend(platform, { commands, monitor, ...cidrs });
    const endpoints = [{ ip: pods.web.ips[0], port: 8080 }];
    const rule = { key: 'web', protocol: 'TCP', clusterIP: '10.96.0.10', port: 80, endpoints };
    await services.apply({ set: [rule], removed: [] });
    const from = [{ podSelector: { matchLabels: { app: 'friend' } } }];
    inputs = {
      namespaces: [],
      policies: [
        {
          metadata: { name: 'web', namespace: 'default' },
          spec: {
            podSelector: { matchLabels: { app: 'web' } },
            ingress: [{ from, ports: [{ port: 8080, endPort: 8082 }] }],
          },
        },
      ],
      pods: Object.entries(pods).map(([app, { ips }]) => ({
        metadata: { name: app, namespace: 'default', labels: { app } },
        spec: { nodeName: 'n', containers: [] },
        status: { podIP: ips[0] },
      })),
    };
    policies = new PolicyTable(platform, commands, { monitor, stateDirectory });
    await policies.apply(policyObjects(inputs, 'n'), () => replyObjects(inputs, 'n'));
    intact = state();
  });

  afterAll(async () => {
    for (const child of children) child.kill('SIGKILL');
    stop.abort();
    await Promise.all([...tasks, services?.close(), policies?.close()]);
    machines?.[Symbol.dispose]();
    if (stateDirectory) rmSync(stateDirectory, { recursive: true });
  });

  it.each([
    'nft flush ruleset',
    'nft "flush map ip BRIDGE host-ports; flush chain ip kube-proxy service-tcp/10.96.0.10/80; flush map ip network-policy ingress-pods"',
    'ip route flush dev BRIDGE; echo 0 >/proc/sys/net/ipv4/ip_forward',
    'ip link delete BRIDGE',
    'nft flush ruleset; echo 60 >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait',
  ])('is restored after %s', async (script) => {
    const syncs = routeSyncs;
    shell(script);
    // The repair runs in this process, so it cannot have started yet.
    expect(state()).not.toBe(intact);
    await expect.poll(state, patiently).toBe(intact);
    await expect.poll(() => routeSyncs, patiently).toBeGreaterThan(syncs);
    expect(await fetchFrom(pods.friend.namespacePath, '10.96.0.10', 80)).toBe(`web ${pods.friend.ips[0]}`);
    expect(await fetchFrom(machines.hosts[1].namespacePath, machines.addressOf(0), 8000)).toMatch(/^friend /);
  });

  it('disables redirects again, although the kernel reports no event for them', async () => {
    shell('echo 1 >/proc/sys/net/ipv4/conf/all/send_redirects');
    await expect.poll(state, patiently).toBe(intact);
  });

  it("knows the pods' host ports while their links are detached from the bridge", async () => {
    const hosts = await network.hostsWithPorts();
    expect(hosts).toHaveLength(1);
    shell(`ip link set BRIDGE-${hosts[0]} nomaster`);
    const whileDetached = await network.hostsWithPorts();
    shell(`ip link set BRIDGE-${hosts[0]} master BRIDGE`);
    expect(whileDetached).toEqual(hosts);
  });

  it.each([
    [8081, 'nft flush ruleset'],
    [8082, 'for map in ingress-pods reply-ingress-pods; do nft flush map ip network-policy $map; done'],
  ])(
    'ends the forbidden connections to port %i that began after `%s`, and keeps the others',
    async (port, script) => {
      await policies.close();
      await machines.runNode(
        pods.web.namespacePath,
        `const all = [];
      require('node:net').createServer((socket) => {
        all.push(socket.setNoDelay().on('error', () => {}));
        socket.on('data', (data) => all.toReversed().forEach((each) => each.write(data)));
      }).listen(${port}, () => console.log('listens'))`,
      );
      shell(script);
      await expect.poll(() => shell('nft list tables'), patiently).toContain('kube-proxy');
      const connect = async (name) => {
        const nc = ['busybox', 'nc', pods.web.ips[0], port];
        const child = spawn('nsenter', [`--net=${pods[name].namespacePath}`, ...nc]);
        const client = { received: '', send: (text) => child.stdin.write(text) };
        children.push(child);
        child.stdout.on('data', (data) => (client.received += data));
        client.send(`${name};`);
        await once(child.stdout, 'data');
        return client;
      };
      const [friend, stranger] = [await connect('friend'), await connect('stranger')];

      // A new process has no state from the API yet, so it restores the saved table.
      expect(existsSync(join(stateDirectory, 'network-policy.nft'))).toBe(true);
      policies = new PolicyTable(machines.platform, commands, { monitor, stateDirectory });
      shell('nft add table ip network-policy; nft delete table ip network-policy');
      await expect.poll(state, patiently).toBe(intact);
      for (const text of ['secret;', 'more;']) {
        friend.send(text);
        await expect.poll(() => friend.received, patiently).toContain(text);
        stranger.send('intrusion;');
      }
      friend.send('end;');
      await expect.poll(() => friend.received, patiently).toBe('friend;stranger;secret;more;end;');
      expect(stranger.received).toBe('stranger;');
    },
  );

  it('blocks new connections of pods while the ruleset is flushed, even without an agent', async () => {
    const { platform } = machines;
    const open = () => new PolicyTable(platform, commands, { stateDirectory, podCidrs: ['10.244.1.0/24'] });
    const apply = () => policies.apply(policyObjects(inputs, 'n'), () => replyObjects(inputs, 'n'));
    const ownerPid = () => Number(readFileSync(join(stateDirectory, 'barrier/report'), 'utf8').split(' ')[0]);
    const hasBarrier = () => shell('nft list tables').includes(barrierTable);
    onTestFinished(() => new FlushBarrier(platform, commands, stateDirectory, []).set(false));
    await machines.serve(commands.namespacePath, 8090, 'node');
    const reaches = async (from, address, port) =>
      /^(web|node) /.test(await fetchFrom(from.namespacePath, address, port).catch(() => ''));
    const reached = () =>
      Promise.all([
        reaches(pods.stranger, pods.web.ips[0], 8080),
        reaches(pods.friend, pods.web.ips[0], 8080),
        reaches(pods.friend, '10.244.1.1', 8090),
        reaches(commands, pods.web.ips[0], 8080),
        reaches(machines.hosts[1], machines.addressOf(0), 8090),
      ]);
    await policies.close();
    policies = open();
    await apply();
    expect(await reached()).toEqual([false, true, true, true, true]);

    const killed = ownerPid();
    process.kill(killed, 'SIGKILL');
    await expect.poll(() => ownerPid() !== killed && hasBarrier(), patiently).toBe(true);

    await policies.close();
    const pid = ownerPid();
    shell('nft flush ruleset');
    expect(await reached()).toEqual([false, false, false, true, true]);

    policies = open();
    await apply();
    expect(await reached()).toEqual([false, true, true, true, true]);
    expect(ownerPid()).toBe(pid);

    await policies.apply(policyObjects({ ...inputs, policies: [] }, 'n'));
    expect(hasBarrier()).toBe(false);
    expect(await reached()).toEqual([true, true, true, true, true]);
  });
});
