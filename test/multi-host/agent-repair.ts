import { beforeAll, expect, it } from 'vitest';

import { expireAgentCertificates } from '../../sim/test-hosts/host-faults.ts';
import { findApiServers } from '../../src/cluster/api-servers.ts';
import { networkPolicies, nodes, pods, services } from '../../src/client/resources.ts';
import { drydock } from '../e2e/live-cluster.ts';
import { configOf, kubectl } from './host-commands.ts';

const namespace = 'default';
const until = (read) => expect.poll(read, { timeout: 90_000, interval: 500 });
const shell = async (host, script) => (await host.run('sh', ['-c', script])).stdout.trim();

export function testAgentRepair(started) {
  let cluster, client, server, agents, image, flagsOf;
  const podOn = (host) => client.resource(pods).get(`web-${host.name}`, namespace);
  const fetchOn = (host, url) => shell(host, `timeout 1 busybox wget -qO- ${url} || echo failed`);
  /** The response of each agent's host port, Service and pod that a policy closes, as seen from the other agent. */
  const traffic = () =>
    Promise.all(
      agents.map(async (host, i) => {
        const other = agents[1 - i];
        const podIP = (await podIPs())[i];
        return Promise.all([
          fetchOn(other, `http://${host.address}:8000/`),
          fetchOn(other, `http://${other.address}:${30_001 + i}/`),
          fetchOn(other, `http://${podIP}:9090/`),
        ]);
      }),
    );
  let knownIPs;
  const podIPs = async () =>
    (knownIPs ??= await Promise.all(agents.map(async (host) => (await podOn(host)).status.podIP)));
  const working = [
    ['ok', 'ok', 'failed'],
    ['ok', 'ok', 'failed'],
  ];

  beforeAll(() => {
    ({ cluster, client, server, agents, image, flagsOf } = started());
  });

  it('carry traffic to host ports and Services, and enforce a policy', async () => {
    const script =
      'cd /dev/shm; echo ok >index.html; busybox httpd -p 9090; echo started; exec busybox httpd -f -p 8080';
    for (const [i, { name }] of agents.entries()) {
      const metadata = { name: `web-${name}`, namespace, labels: { app: name } };
      const container = {
        name: 'main',
        image: i === 0 ? 'host' : image,
        command: ['sh', '-c', script],
        ports: [{ containerPort: 8080, hostPort: 8000 }],
      };
      await until(() =>
        client.resource(pods).create({
          apiVersion: 'v1',
          kind: 'Pod',
          metadata,
          spec: { nodeName: name, containers: [container] },
        }),
      ).toBeDefined();
      const spec = {
        type: 'NodePort',
        selector: { app: name },
        ports: [{ port: 8080, nodePort: 30_001 + i }],
      };
      await client.resource(services).create({ apiVersion: 'v1', kind: 'Service', metadata, spec });
    }
    for (const host of agents) await until(async () => (await podOn(host)).status?.phase).toBe('Running');
    await until(async () => (await traffic()).flat()).toEqual(Array(6).fill('ok'));
    await client.resource(networkPolicies).create({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'web', namespace },
      spec: { podSelector: {}, ingress: [{ ports: [{ port: 8080 }] }] },
    });
    await until(traffic).toEqual(working);
  });

  it('restore rules and routes without an API server, also after a restart', async () => {
    await cluster.processOf(server).stop();
    const flush =
      'nft flush ruleset; ip route flush proto 220; ip route flush dev drydock0; echo 0 >/proc/sys/net/ipv4/ip_forward';
    await Promise.all(agents.map((host) => shell(host, flush)));
    await until(traffic).toEqual(working);
    for (const host of agents) {
      await cluster.processOf(host).stop();
      await shell(host, flush);
      expect((await host.run('nft', ['list', 'tables'])).stdout).toBe('table ip drydock-do-not-save\n');
      await cluster.launchAgent(host, false, flagsOf(host)).ready;
    }
    await until(traffic).toEqual(working);
    await cluster.startServer(server);
  });

  it('follow a new address while they run, and when it is given as a flag', async () => {
    await agents[0].changeAddress();
    await cluster.processOf(agents[1]).stop();
    await agents[1].changeAddress();
    const typo = await cluster.run(agents[1], 'agent', '--advertise-address', '10.77.0.250');
    expect(typo).toMatchObject({ code: 2, stderr: expect.stringContaining('does not have that address') });
    await cluster.launchAgent(agents[1], false, [
      ...flagsOf(agents[1]),
      '--advertise-address',
      agents[1].address,
    ]).ready;
    for (const host of agents) {
      await until(async () => (await podOn(host)).status.hostIPs).toEqual([{ ip: host.address }]);
      await until(async () => (await kubectl(server, 'logs', `web-${host.name}`)).stdout).toBe('started\n');
      expect((await podOn(host)).status.containerStatuses[0].restartCount).toBe(0);
    }
    await until(traffic).toEqual(working);
  });

  it('rejoin with a token after their certificates have expired', async () => {
    const [host] = agents;
    const before = await client.resource(nodes).get(host.name);
    await cluster.processOf(host).stop();
    await expireAgentCertificates(host, server);
    const unknown = cluster.token('agent').replace(/^\w+/, 'aaaaaa');
    for (const flags of [[], ['--token', unknown]]) {
      const { code, stderr } = await cluster.run(host, 'agent', ...flags);
      expect(stderr).toMatch(/the certificate of node h2 expired on .*drydock token create/s);
      expect(code).toBe(1);
    }
    await cluster.launchAgent(host, false, ['--token', cluster.token('agent')]).ready;
    await until(async () => (await kubectl(server, 'logs', `web-${host.name}`)).stdout).toBe('started\n');
    expect(await client.resource(nodes).get(host.name)).toMatchObject({
      metadata: { uid: before.metadata.uid },
      spec: { podCIDR: before.spec.podCIDR },
    });
    expect((await podOn(host)).status.containerStatuses[0].restartCount).toBe(0);
  });

  it('and their server replace certificates from a clock that was ahead', async () => {
    const [host] = agents;
    const check = async (each) => (await cluster.run(each, 'certs', 'check')).code;
    await cluster.processOf(host).stop();
    await expireAgentCertificates(host, server, -400);
    expect(await check(host)).toBe(1);
    const ahead = `--import=data:text/javascript,Date.now=()=>${Date.now() + 35e9}`;
    expect(await server.run(process.execPath, [ahead, drydock, 'certs', 'rotate'])).toMatchObject({
      code: 0,
    });
    await until(() => check(server)).toBe(0);
    await cluster.launchAgent(host, false, ['--token', cluster.token('agent')]).ready;
    await until(() => check(host)).toBe(0);
    await until(async () => (await kubectl(server, 'logs', `web-${host.name}`)).stdout).toBe('started\n');
  });

  it('find the only server at its new address with --server', async () => {
    await cluster.processOf(server).stop();
    await server.changeAddress();
    await cluster.launchServer(server, ['--advertise-address', server.address]).ready;
    const moved = [{ host: server.address, port: 6443 }];
    await until(() => findApiServers(client)).toEqual(moved);
    await cluster.processOf(agents[0]).stop();
    await cluster.launchAgent(agents[0], false, ['--server', `https://${server.address}:6443`]).ready;
    await until(() => configOf(agents[0], 'agent').apiServers).toEqual(moved);
    await until(async () => (await kubectl(server, 'logs', `web-${agents[0].name}`)).stdout).toBe(
      'started\n',
    );
  });

  it('leave no table or process of their policies behind when they are uninstalled', async () => {
    const [host] = agents;
    const state = async () => (await host.run('sh', ['-c', 'nft list tables; pgrep -lx nft'])).stdout;
    await cluster.processOf(host).stop();
    expect(await state()).toMatch(/drydock-do-not-save.* nft\n/s);
    expect(await cluster.run(host, 'uninstall', '--yes')).toMatchObject({ code: 0, stderr: '' });
    expect(await state()).toBe('');
  });
}
