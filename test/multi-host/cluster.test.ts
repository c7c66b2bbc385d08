import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import type { Pod } from '../../src/api/types/pod.ts';
import { isNodeUsable } from '../../src/host/supervisor/verify.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import {
  configMaps,
  networkPolicies,
  nodes,
  pods,
  replicationControllers,
  services,
} from '../../src/client/resources.ts';
import { certificateSignerOf } from '../../src/platform/os/crypto/certificate-signer.ts';
import { loadAuthority, requestCertificate } from '../../src/platform/os/crypto/pki.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { TestCluster, Writer } from './test-cluster.ts';
import type { Output, TestHost } from '../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';

const greeter = `require('node:http').createServer((_, response) => response.end('welcome')).listen(8080)`;
/** Requests a Service by name over a new connection every 100 ms, and prints each result as JSON. */
const poller = `
  const { get } = require('node:http');
  const poll = () => {
    const report = (what) => { console.log(JSON.stringify(String(what))); setTimeout(poll, 100); };
    get({ host: 'door', timeout: 500, agent: false }, (response) => response.on('data', report))
      .on('timeout', function () { this.destroy(new Error('silence')); })
      .on('error', ({ message }) => report(message));
  };
  poll();`;

/**
 * The documented bound is 3 s. The test prints the actual gap, and allows more because other tests load the
 * machine.
 */
const gapMillisMax = 10_000;

/** Runs three servers and two agents on five hosts. The tests are consecutive steps on one cluster. */
describe('a cluster of five hosts', requires('test-hosts'), () => {
  let hosts: TestHosts;
  let cluster: TestCluster;
  let h1: TestHost;
  let h2: TestHost;
  let h3: TestHost;
  let a1: TestHost;
  let a2: TestHost;
  let client: ApiClient;

  const measure = async (what: string, work: () => Promise<unknown>): Promise<number> => {
    const startedAt = performance.now();
    await work();
    const millis = Math.round(performance.now() - startedAt);
    console.log(`${what}: ${millis} ms`);
    return millis;
  };
  const readyOn = async (node: string): Promise<readonly Pod[]> =>
    (await client.resource(pods).list({ namespace: 'default' })).items.filter(
      ({ spec, status }) =>
        spec.nodeName === node &&
        (status?.conditions ?? []).some(({ type, status: is }) => type === 'Ready' && is === 'True'),
    );

  beforeAll(async () => {
    hosts = await TestHosts.create(5);
    [h1, h2, h3, a1, a2] = hosts.all as readonly [TestHost, TestHost, TestHost, TestHost, TestHost];
    cluster = new TestCluster(h1);
  });

  afterAll(() => hosts.close());

  it('grows host by host, with one command on each', async () => {
    await measure('first server serves', () => cluster.startServer(h1, ['--failover', 'fast']));
    await measure('second server joins', () => cluster.startServer(h2));
    await measure('third server joins', () => cluster.startServer(h3));
    client = cluster.client(h1, h2, h3).withTimeout(10_000);
    await measure('two agents join', () => Promise.all([cluster.startAgent(a1), cluster.startAgent(a2)]));
    await eventually('two ready nodes', 20_000, async () => {
      const { items } = await client.resource(nodes).list();
      return items.filter(isNodeUsable).length === 2;
    });
    const { items } = await client.resource(nodes).list();
    expect(items.map(({ spec }) => spec.podCIDR).toSorted()).toEqual(['10.244.0.0/24', '10.244.1.0/24']);
  });

  it('routes pod traffic between hosts through a Service, and enforces a NetworkPolicy', async () => {
    const namespace = 'default';
    const programs = { host: greeter, guest: poller, stranger: poller };
    const policy = {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'guests-only' },
      spec: {
        podSelector: { matchLabels: { app: 'host' } },
        ingress: [{ from: [{ podSelector: { matchLabels: { app: 'guest' } } }] }],
      },
    };
    const readLastResult = (name: string): Promise<unknown> =>
      client.read(`/api/v1/namespaces/${namespace}/pods/${name}/log?tailLines=1`);
    const waitForResults = (guest: string, stranger: string): Promise<number> =>
      eventually(`the guest gets ${guest} and the stranger ${stranger}`, 15_000, async () => {
        // Read the guest's log last, so that its result is no older than the stranger's.
        return (await readLastResult('stranger')) === stranger && (await readLastResult('guest')) === guest;
      });
    await client.resource(services).create(
      {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: 'door' },
        spec: { selector: { app: 'host' }, ports: [{ port: 80, targetPort: 8080 }] },
      },
      namespace,
    );
    for (const [name, program] of Object.entries(programs)) {
      const containers = [{ name, image: 'host', command: ['node', '-e', program] }];
      await client.resource(pods).create(
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: { name, labels: { app: name } },
          spec: { nodeName: name === 'host' ? 'h4' : 'h5', containers },
        },
        namespace,
      );
    }
    await measure('pods on two hosts communicate', () => waitForResults('welcome', 'welcome'));
    await client.resource(networkPolicies).create(policy, namespace);
    await measure('a NetworkPolicy takes effect', () => waitForResults('welcome', 'silence'));
    // Without its policy, this pod's first packet would be refused at once, and `timeout` would not exit with 124.
    const egress = { podSelector: { matchLabels: { app: 'first' } }, policyTypes: ['Egress'] };
    await client
      .resource(networkPolicies)
      .create({ ...policy, metadata: { name: 'first' }, spec: egress }, namespace);
    const { podIP } = (await client.resource(pods).get('guest', namespace)).status;
    const connect = ['bash', '-c', `timeout 1 bash -c ': </dev/tcp/${podIP}/1' 2>/dev/null; echo $?`];
    const first = {
      nodeName: 'h4',
      restartPolicy: 'Never',
      containers: [{ name: 'first', image: 'host', command: connect }],
    };
    await client
      .resource(pods)
      .create({ metadata: { name: 'first', labels: { app: 'first' } }, spec: first }, namespace);
    await eventually(
      'the first packet is dropped',
      15_000,
      async () => Number(await readLastResult('first')) === 124,
    );
    await client.resource(pods).delete('first', { namespace, gracePeriodSeconds: 0 });
    await client.resource(networkPolicies).delete('first', { namespace });
    for (const agent of [a1, a2])
      await cluster.processOf(agent).waitForOutput('switching to the watch of all objects');
    await client.resource(networkPolicies).delete(policy.metadata.name, { namespace });
    await waitForResults('welcome', 'welcome');
    for (const name of Object.keys(programs))
      await client.resource(pods).delete(name, { namespace, gracePeriodSeconds: 0 });
  });

  const kubectl = findTool('kubectl');
  it('reaches a node behind a firewall through its agent’s tunnel', requires('kubectl'), async () => {
    const flags = ['--kubeconfig', '/var/lib/drydock/server/kubeconfig'];
    const run = (args: readonly string[], input = ''): Promise<Output> =>
      h1.run(kubectl!, [...flags, ...args], { input });
    const firewall =
      'table inet wall { chain in { type filter hook input priority 0; tcp dport 10250 iif != lo drop; }; }';
    expect(await a1.run('nft', ['-f', '-'], { input: firewall })).toMatchObject({ code: 0 });
    const loggingServer = `${greeter}; let i = 0; setInterval(() => console.log('word', ++i), 50);`;
    const containers = [{ name: 'talker', image: 'host', command: ['node', '-e', loggingServer] }];
    await client.resource(pods).create(
      {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'talker' },
        spec: { nodeName: 'h4', containers },
      },
      'default',
    );
    await eventually('the pod runs', 20_000, async () => (await readyOn('h4')).length === 1);

    const logs = h1.start(kubectl!, [...flags, 'logs', '-f', '--tail=1', 'talker']);
    await logs.waitForOutput('word');
    const [, first] = /word (\d+)/.exec(logs.output)!;
    await logs.waitForOutput(`word ${Number(first) + 20}\n`);
    const command = ['exec', '-i', 'talker', '--', 'sh', '-c', 'cat; exit 7'];
    expect(await run(command, 'said and done')).toMatchObject({ code: 7, stdout: 'said and done' });
    const search = ['exec', 'talker', '--', 'find', '/var', '-type', 'f'];
    expect(await run(search)).toMatchObject({ code: 0, stdout: '' });
    expect((await run(['run', '-n', 'kube-public', 'reader', '--image', 'host'])).stderr).toContain(
      'namespace kube-public pod-security.kubernetes.io/enforce=privileged',
    );
    const forward = h1.start(kubectl!, [...flags, 'port-forward', 'talker', '9080:8080']);
    await forward.waitForOutput('Forwarding from 127.0.0.1:9080');
    const fetchScript = `fetch('http://127.0.0.1:9080').then((response) => response.text()).then(console.log)`;
    expect(await h1.run('node', ['-e', fetchScript])).toMatchObject({ stdout: 'welcome\n' });
    const { stdout } = await cluster.run(h2, 'status');
    expect(stdout).toMatch(/tunnels.*: h4$/m);

    await Promise.all([logs.stop(), forward.stop()]);
    expect(await a1.run('nft', ['delete', 'table', 'inet', 'wall'])).toMatchObject({ code: 0 });
    await client.resource(pods).delete('talker', { namespace: 'default', gracePeriodSeconds: 0 });
  });

  it('applies a file added to a server’s manifests directory', async () => {
    const input = '{apiVersion: v1, kind: ConfigMap, metadata: {name: dropped-in}}';
    await h2.run('tee', ['/var/lib/drydock/server/manifests/dropped-in.yaml'], { input });
    await eventually('it is applied', 20_000, async () => {
      const { items } = await client.resource(configMaps).list({ namespace: 'default' });
      return items.some(({ metadata }) => metadata.name === 'dropped-in');
    });
  });

  it('creates and deletes a token', async () => {
    const { stdout } = await cluster.run(h3, 'token', 'create');
    const [, token = '', id = ''] =
      /echo ((\w+)\.\S+) >agent-token\)\n.* --token-file agent-token$/m.exec(stdout) ?? [];
    expect((await cluster.run(h1, 'token', 'list')).stdout).toContain(id);
    expect(await cluster.run(h1, 'token', 'delete', id)).toMatchObject({ code: 0 });
    const flags = ['--server', `https://${h1.address}:6443`, '--token', token, '--data-dir', '/var/lib/late'];
    expect(await cluster.run(a1, 'agent', ...flags)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('token'),
    });
  });

  it('compares the clock of a host with that of a server', async () => {
    const { stdout } = await cluster.run(a1, 'check', '--server', `https://${h1.address}:6443`);
    expect(stdout).toMatch(/^ok +clock of /m);
  });

  it('renews a node certificate that is about to expire', async () => {
    const sign = certificateSignerOf(await loadAuthority(h1.pathOf('/var/lib/drydock/server/pki')));
    const { request, key } = await requestCertificate({
      commonName: `system:node:${a1.name}`,
      organizations: ['system:nodes'],
      hosts: [],
    });
    const hourMillis = 3_600_000;
    const old = await sign(Buffer.from(request.replaceAll(/-----.*/g, ''), 'base64'), {
      usages: ['digital signature', 'client auth'],
      notBeforeMillis: Date.now() - 19 * hourMillis,
      notAfterMillis: Date.now() + hourMillis,
    });
    const own = a1.pathOf('/var/lib/drydock/agent/pki/host');
    await cluster.processOf(a1).stop();
    // Simulate a crash between writing the new key and installing its certificate.
    writeFileSync(`${own}.key`, key);
    writeFileSync(`${own}.crt.next`, old);
    await cluster.startAgent(a1, false);
    await cluster.processOf(a1).waitForOutput('renewed a node certificate');
    expect(readFileSync(`${own}.crt`, 'utf8')).not.toBe(old);
  });

  it('starts a server that crashed between writing a new key and installing its certificate', async () => {
    const own = h1.pathOf('/var/lib/drydock/server/pki/kube-scheduler/host.crt');
    await cluster.processOf(h1).stop();
    renameSync(own, `${own}.next`);
    await cluster.startServer(h1);
    expect(readFileSync(own, 'utf8')).toContain('CERTIFICATE');
  });

  it('rejects a join with an invalid token, and reports the reason', async () => {
    const join = (token: string, ...args: readonly string[]): Promise<Output> =>
      cluster.run(a1, ...args, '--data-dir', '/var/lib/other', '--token', token);
    const [id, secret, pin] = cluster.token('agent').split('.') as [string, string, string];
    const url = `https://${h1.address}:6443`;
    const failures = await Promise.all([
      join(`${id}.${secret}`, 'agent', '--server', url),
      join(`${id}.${secret}.${pin.replaceAll(/./g, '0')}`, 'agent', '--server', url),
      join(`${id}.aaaaaaaaaaaaaaaa.${pin}`, 'agent', '--server', url),
      join(`${id}.${secret}.${pin}`, 'server', '--join', url),
    ]);
    expect(failures.map(({ code, stderr }) => [code, stderr.split('\n').at(-2)])).toEqual([
      [2, expect.stringContaining('the CA pin that authenticates the cluster, is missing')],
      [1, expect.stringContaining('belongs to a different cluster than the token')],
      [1, expect.stringContaining('which is unknown or has expired')],
      [1, expect.stringContaining('is valid for agents only')],
    ]);
  });

  it('loses no write when a server loses power, and lets it rejoin', async () => {
    const writer = new Writer(cluster.client(h1, h2, h3), 'crash');
    await writer.progress(20);
    await h1.crash();
    await writer.progress(50);
    await h1.boot();
    await measure('a server is back after its host has started', () => cluster.startServer(h1));
    await writer.progress(20);
    const { gapMillis, lost } = await writer.stop();
    console.log(`longest time without a write when the leader's host lost power: ${gapMillis} ms`);
    expect(lost).toEqual([]);
    expect(gapMillis).toBeLessThan(gapMillisMax);
  });

  it('keeps accepting writes during full and one-way partitions', async () => {
    const writer = new Writer(cluster.client(h2, h3), 'cut');
    await writer.progress(20);
    await hosts.partition(h1);
    await writer.progress(50);
    await hosts.heal();
    await hosts.cutOneWay(h2, h3);
    await writer.progress(50);
    await hosts.heal();
    const { gapMillis, lost } = await writer.stop();
    console.log(`longest time without a write when the network was cut: ${gapMillis} ms`);
    expect(lost).toEqual([]);
  });

  it('restarts its servers one at a time with new certificates, under writes', async () => {
    const writer = new Writer(cluster.client(h1, h2, h3), 'upgrade');
    await writer.progress(20);
    for (const host of [h1, h2, h3]) {
      expect(await cluster.run(host, 'certs', 'rotate')).toMatchObject({ code: 0 });
      expect(await cluster.processOf(host).stop()).toBe(0);
      await measure(`${host.name} is back`, () => cluster.startServer(host));
    }
    await writer.progress(20);
    const { gapMillis, lost } = await writer.stop();
    console.log(`longest time without a write while all servers were restarted: ${gapMillis} ms`);
    expect(lost).toEqual([]);
    const { stdout } = await cluster.run(h2, 'status', '--json');
    const { servers } = JSON.parse(stdout) as { servers: readonly { role: string }[] };
    expect(servers.map(({ role }) => role).toSorted()).toEqual(['follower', 'follower', 'leader']);
  });

  it('reschedules the pods of a lost host', async () => {
    const labels = { app: 'sleeper' };
    const containers = [{ name: 'sleeper', image: 'host', command: ['sleep', '3600'] }];
    await client.resource(replicationControllers).create(
      {
        apiVersion: 'v1',
        kind: 'ReplicationController',
        metadata: { name: 'sleeper' },
        spec: { replicas: 4, selector: labels, template: { metadata: { labels }, spec: { containers } } },
      },
      'default',
    );
    await eventually('pods on both', 20_000, async () => {
      const counts = [await readyOn('h4'), await readyOn('h5')].map(({ length }) => length);
      return Math.min(...counts) > 0 && Math.max(...counts) < 4;
    });
    await a2.crash();
    const millis = await measure("a lost host's pods run elsewhere", () =>
      eventually('all pods on the other', 30_000, async () => (await readyOn('h4')).length === 4),
    );
    expect(millis).toBeLessThan(20_000);
  });

  it('uninstalls an agent without leaving anything on its host', async () => {
    const state = async (): Promise<string> => {
      const found = await a1.run('sh', [
        '-c',
        'ls /sys/class/net; ls /run/netns; ip route; nft list tables; pgrep -lx sleep; grep /drydock/ /proc/mounts; find /sys/fs/cgroup -name kubepods',
      ]);
      return found.stdout;
    };
    expect(await state()).toMatch(/drydock0[^]*kube-proxy[^]*sleep/);
    expect(await cluster.processOf(a1).stop()).toBe(0);
    await a1.run('mkdir', ['-p', '/var/lib/drydock/volumes/data']);
    expect(await cluster.run(a1, 'uninstall', '--yes')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('kept /var/lib/drydock/volumes\n'),
      stderr: '',
    });
    expect(await state()).toBe('eth0\nlo\n10.77.0.0/24 dev eth0 proto kernel scope link src 10.77.0.14 \n');
  });

  it('removes a server permanently', async () => {
    expect(await cluster.run(h1, 'server', 'remove', 'h3')).toMatchObject({ code: 0, stderr: '' });
    expect(await cluster.processOf(h3).exited).toBe(1);
    expect(await cluster.run(h3, 'uninstall', '--yes')).toMatchObject({ code: 0, stderr: '' });
  });
});
