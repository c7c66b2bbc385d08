import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import type { HostProcess } from '../../sim/test-hosts/host-process.ts';
import { admitHostImage } from '../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { isPodReady } from '../../src/api/pods/state.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { nodes, pods, storageClasses } from '../../src/client/resources.ts';
import { createSelfSigned } from '../../src/platform/os/crypto/pki.ts';
import { drydock, eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const millisMax = 90_000;
const etc = '/var/lib/etc';
const config = ['--config', `${etc}/config.yaml`];
const secret = 'a-secret-that-the-operator-chose';
const issuer = 'https://127.0.0.1:9443';

/** An OpenID issuer that serves one document as both its configuration and its keys. */
const issuerProgram = `
  const [cert, key, body] = process.argv.slice(1).map((text) => JSON.parse(text));
  require('node:https').createServer({ cert, key }, (_, response) => response.end(JSON.stringify(body)))
    .listen(9443, '127.0.0.1', () => console.log('listening'));`;

describe('hosts that are set up from a file', { ...requires('test-hosts'), timeout: 3 * millisMax }, () => {
  let hosts: TestHosts;
  let h1: TestHost;
  let h2: TestHost;
  let h3: TestHost;
  let cluster: TestCluster;
  let client: ApiClient;
  let signingKey: CryptoKey;
  const running = new Map<TestHost, HostProcess>();

  const write = (host: TestHost, name: string, text: string) => {
    mkdirSync(host.pathOf(etc), { recursive: true });
    writeFileSync(host.pathOf(`${etc}/${name}`), text);
  };
  const fileWith = (more: string) => `# The same on all hosts.
server: https://${h1.address}:6443
token-file: token
failover: fast
cluster-cidr: 10.42.0.0/16
log-format: json
max-pods: 40
system-reserved: {cpu: 100}
audit-policy-file: audit.yaml
audit-log-path: /var/log/audit/api.log
oidc-issuer-url: ${issuer}
oidc-client-id: cluster
oidc-ca-file: issuer.crt
oidc-username-prefix: "oidc:"
scheduler-config: scheduler.yaml
${more}
`;
  const start = (host: TestHost, ...args: string[]) => {
    running.set(host, host.start(process.execPath, [drydock, ...args, ...config]));
    return running.get(host)!.waitForOutput('kubelet started', millisMax);
  };
  const nodeOf = (host: TestHost) => client.resource(nodes).get(host.name);
  const podNamed = (name: string) => client.resource(pods).get(name, 'default');
  const startPod = async (name: string, host: TestHost, command = ['sleep', '1000']) => {
    const spec = {
      schedulerName: 'second',
      nodeSelector: { 'kubernetes.io/hostname': host.name },
      tolerations: [{ operator: 'Exists' }],
      containers: [{ name, image: 'host', command }],
    };
    await eventually(`${name} is created`, millisMax, () =>
      client
        .resource(pods)
        .create({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }, 'default')
        .then(() => true),
    );
    await eventually(`${name} is ready`, millisMax, async () => isPodReady(await podNamed(name)));
  };
  const sleepers = async (host: TestHost) => (await host.run('pgrep', ['-x', 'sleep'])).stdout;

  beforeAll(async () => {
    hosts = await TestHosts.create(3);
    [h1, h2, h3] = hosts.all as readonly [TestHost, TestHost, TestHost];
    cluster = new TestCluster(h1);
    const tls = await createSelfSigned({ commonName: 'issuer', hosts: ['127.0.0.1'], days: 1 });
    const { publicKey, privateKey } = await generateKeyPair('RS256');
    signingKey = privateKey;
    const document = { issuer, jwks_uri: issuer, keys: [await exportJWK(publicKey)] };
    const inputs = [tls.cert, tls.key, document].map((each) => JSON.stringify(each));
    await h1.start(process.execPath, ['-e', issuerProgram, ...inputs]).waitForOutput('listening', millisMax);
    for (const host of hosts.all) {
      write(host, 'token', `${secret}\n`);
      write(host, 'issuer.crt', tls.cert);
      write(
        host,
        'audit.yaml',
        '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata, users: ["oidc:ada"]}]}',
      );
      write(
        host,
        'scheduler.yaml',
        '{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, profiles: [{schedulerName: default-scheduler}, {schedulerName: second}]}',
      );
    }
    write(
      h1,
      'config.yaml',
      fileWith('agent: true\nnode-label: [rack=1, old=yes]\nnode-taint: db:NoSchedule'),
    );
    write(h2, 'config.yaml', fileWith('data-dir: /var/lib/data'));
    write(h3, 'config.yaml', fileWith('eviction-hard: memory.available<99.9%\nlog-level: debug'));
    await Promise.all([
      start(h1, 'server', '--cluster-init'),
      start(h2, 'server', '--agent'),
      start(h3, 'server', '--agent'),
    ]);
    client = cluster.clientAt([{ host: '127.0.0.1', port: await h1.forwardPort(6443) }], 20_000);
    await admitHostImage(client);
  }, 3 * millisMax);

  afterAll(() => hosts?.close());

  it('form a cluster of three servers and three nodes, started at once with one secret', async () => {
    await eventually('three labelled nodes', millisMax, async () => {
      const labelSelector = 'node-role.kubernetes.io/control-plane=true';
      const { items } = await client.resource(nodes).list({ labelSelector });
      return items.filter(({ status }) => status?.allocatable !== undefined).length === 3;
    });
    const { stdout } = await cluster.run(h2, 'status', '--json', ...config);
    expect(JSON.parse(stdout).servers).toHaveLength(3);
    expect(await nodeOf(h1)).toMatchObject({
      metadata: { labels: { rack: '1', old: 'yes' } },
      spec: {
        podCIDR: expect.stringMatching(/^10\.42\./),
        taints: expect.arrayContaining([{ key: 'db', effect: 'NoSchedule' }]),
      },
      status: { allocatable: { cpu: '0', pods: '40' } },
    });
  });

  it('apply the eviction thresholds', async () => {
    await eventually('memory pressure', millisMax, async () =>
      (await nodeOf(h3)).status?.conditions?.some(
        ({ type, status }) => type === 'MemoryPressure' && status === 'True',
      ),
    );
  });

  it('authenticate ID tokens, and audit their requests', async () => {
    const token = await new SignJWT({ iss: issuer, aud: 'cluster', sub: 'ada' })
      .setProtectedHeader({ alg: 'RS256' })
      .setExpirationTime('1h')
      .sign(signingKey);
    const request = `require('node:https').get('https://127.0.0.1:6443/api/v1/secrets', {
      ca: require('node:fs').readFileSync('/var/lib/drydock/server/pki/ca.crt'),
      headers: { authorization: 'Bearer ${token}' },
    }, (response) => response.pipe(process.stdout))`;
    await eventually('the user is known', millisMax, async () =>
      (await h1.run(process.execPath, ['-e', request])).stdout.includes('oidc:ada'),
    );
    await eventually('the request is audited', millisMax, async () =>
      readFileSync(h1.pathOf('/var/log/audit/api.log'), 'utf8').includes('"requestURI":"/api/v1/secrets"'),
    );
  });

  it('log JSON at the configured level, without the secret', () => {
    const levelsOf = (host: TestHost) =>
      running
        .get(host)!
        .output.split('\n')
        .slice(1, -1)
        .map((line) => JSON.parse(line).level);
    expect(levelsOf(h2)).not.toContain('debug');
    expect(levelsOf(h3)).toContain('debug');
    for (const { output } of running.values()) expect(output).not.toContain(secret);
  });

  it('keep pods running when the agent dies, and when the server restarts with an edited file', async () => {
    await startPod('db', h1);
    const before = await sleepers(h1);
    expect(before).not.toBe('');
    const server = running.get(h1)!;
    const children = readFileSync(`/proc/${server.pid}/task/${server.pid}/children`, 'utf8');
    expect(children).toMatch(/^\d+ $/);
    process.kill(Number(children), 'SIGKILL');
    await eventually(
      'a second agent',
      millisMax,
      async () => server.output.split('kubelet started').length === 3,
    );
    expect(server.hasEnded).toBe(false);

    await client.resource(storageClasses).get('local-path');
    await client.read('/apis/metrics.k8s.io/v1beta1');
    await server.stop('SIGKILL');
    rmSync(h1.pathOf(`${etc}/token`));
    const edited = fileWith(`node-label: rack=2
disable: [local-storage, metrics-server, traefik, runtimes]
kubelet-arg: [container-log-max-size=1Ki, container-log-max-files=2]`);
    write(h1, 'config.yaml', edited);
    const agentJson = h1.pathOf('/var/lib/drydock/agent/agent.json');
    const reserved = { 'ephemeral-storage': '1000Ti' };
    // With one server in the list, the agent has a reason to rewrite the file.
    const stored = JSON.parse(readFileSync(agentJson, 'utf8'));
    writeFileSync(
      agentJson,
      JSON.stringify({ ...stored, apiServers: [{ host: h1.address, port: 6443 }], reserved }),
    );
    await start(h1, 'server');
    await running.get(h1)!.waitForOutput('kubectl taint node h1 --overwrite db:NoSchedule-', millisMax);
    const { labels } = (await nodeOf(h1)).metadata;
    expect([labels?.['rack'], labels?.['old']]).toEqual(['2', undefined]);
    expect(await sleepers(h1)).toBe(before);
    await eventually(
      'agent.json applies too',
      millisMax,
      async () => (await nodeOf(h1)).status?.allocatable?.['ephemeral-storage'] === '0',
    );
    await eventually(
      'agent.json is updated',
      millisMax,
      () => JSON.parse(readFileSync(agentJson, 'utf8')).apiServers.length === 3,
    );
    expect(JSON.parse(readFileSync(agentJson, 'utf8')).reserved).toEqual(reserved);
    expect(readFileSync(h1.pathOf(`${etc}/config.yaml`), 'utf8')).toBe(edited);
  });

  it("apply k3s's disable and kubelet-arg", async () => {
    await running.get(h1)!.waitForOutput('deleted the StorageClass', millisMax);
    await expect(client.read('/apis/metrics.k8s.io/v1beta1')).rejects.toThrow('404 page not found');
    await startPod('noisy', h1, [
      'sh',
      '-c',
      'for i in 1 2 3 4 5; do seq 100; sleep 0.3; done; tail -f /dev/null',
    ]);
    const logs = h1.pathOf(`/var/log/pods/default_noisy_${(await podNamed('noisy')).metadata.uid}/noisy`);
    await eventually('only one rotated log is left', millisMax, () =>
      /^0\.log,0\.log\.(?!1$)\d+$/.test(readdirSync(logs).join()),
    );
    expect((await client.resource(storageClasses).list()).items).toEqual([]);
  });

  it('report a setting that cannot change, with its line', async () => {
    write(h1, 'other.yaml', 'debug: true\nport: 7443\n');
    expect(await cluster.run(h1, 'server', '--check-config', '--config', `${etc}/other.yaml`)).toMatchObject({
      stderr: expect.stringMatching(/other.yaml:2: the server in .* was created with --port 6443, not 7443/),
    });
  });

  it('create no server whose port is in use', async () => {
    const { stderr } = await cluster.run(h1, 'server', '--data-dir', '/var/lib/other');
    expect(stderr).toMatch(/:6443 is in use: .*--port/);
    expect(existsSync(h1.pathOf('/var/lib/other'))).toBe(false);
  });

  it('write a unit that names the file instead of its values', requires('systemd'), async () => {
    expect(await cluster.run(h3, 'server', '--agent', '--systemd', ...config)).toMatchObject({ code: 0 });
    const { stdout } = await h3.run('cat', ['/etc/systemd/system/drydock-server.service']);
    expect(stdout).toContain(`"--config" "${etc}/config.yaml" "--agent"\n`);
    expect(stdout).toContain('KillMode=process');
  });

  it('reject a wrong secret without creating anything', async () => {
    const flags = ['--server', h1.address, '--token', `${secret}!`, '--data-dir', '/var/lib/other'];
    const { code, stderr } = await cluster.run(h3, 'agent', ...flags);
    expect([code, stderr]).toEqual([1, expect.stringContaining('does not know the token')]);
    expect(existsSync(h3.pathOf('/var/lib/other'))).toBe(false);
  });

  it('run a separate agent from the file of a server', async () => {
    expect(await running.get(h2)!.stop()).toBe(0);
    const server = h2.start(process.execPath, [drydock, 'server', '--agent=false', ...config]);
    await server.waitForOutput('ready to serve client requests', millisMax);
    await start(h2, 'agent');
    expect(server.output).not.toContain('kubelet started');
    expect([await running.get(h2)!.stop(), await server.stop()]).toEqual([0, 0]);
    await start(h2, 'server', '--agent');
  });

  it('are uninstalled from the configured directory, without the files of the operator', async () => {
    await startPod('web', h2);
    writeFileSync(h2.pathOf('/var/lib/data/notes.txt'), '');
    const refused = await cluster.run(h2, 'uninstall', '--yes', ...config);
    expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('is running')]);
    expect(await running.get(h2)!.stop()).toBe(0);
    expect(await sleepers(h2)).not.toBe('');
    expect(await cluster.run(h2, 'uninstall', '--yes', ...config)).toMatchObject({ code: 0 });
    expect(readdirSync(h2.pathOf('/var/lib/data'))).toEqual(['notes.txt', 'server-token']);
    expect(await sleepers(h2)).toBe('');
  });

  it('get their Node back when they replace a server of the same name', async () => {
    const { uid } = (await nodeOf(h2)).metadata;
    // `uninstall` has already removed the server.
    const { code, stderr } = await cluster.run(h1, 'server', 'remove', h2.name);
    expect([code, stderr]).toEqual([
      1,
      expect.stringMatching(/h2 not found: the servers are (h1, h3|h3, h1)/),
    ]);
    await start(h2, 'server', '--agent');
    await startPod('again', h2);
    expect((await nodeOf(h2)).metadata.uid).toBe(uid);
  });
});
