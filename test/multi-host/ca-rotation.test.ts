import { X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { TestHosts } from '../../sim/test-hosts/test-hosts.ts';
import { certificateBlocks } from '../../src/base/pem.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { configMaps, nodes, pods, secrets } from '../../src/client/resources.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { requires } from '../requirements.ts';
import { TestCluster } from './test-cluster.ts';

const data = '/var/lib/drydock/server';
const namespace = 'default';
const until = (check) => vi.waitFor(check, { timeout: 120_000, interval: 500 });
const keysIn = (bundle) =>
  certificateBlocks(bundle).map((pem) => new X509Certificate(pem).publicKey.export({ format: 'jwk' }).x);

/** Serves the pod's current credentials, and its start time. */
const program = `const read = (name) => fs.readFileSync((process.env.DRYDOCK_SERVICE_ACCOUNT ?? '/var/run/secrets/kubernetes.io/serviceaccount') + '/' + name, 'utf8');
const started = Date.now();
http.createServer((_, response) => response.end(JSON.stringify({ started, token: read('token'), ca: read('ca.crt') }))).listen(8080);`;

describe('a CA rotation', { ...requires('test-hosts'), timeout: 600_000 }, () => {
  let hosts, cluster, first, second, agent, old;
  const ports = new Map();
  const read = (name, host = first) => readFileSync(host.pathOf(`${data}/${name}`), 'utf8');
  const rotate = (...flags) => cluster.run(first, 'certs', 'rotate-ca', ...flags);
  const adminOf = (host) => loadTlsMaterial(host.pathOf(`${data}/pki/admin`));

  async function succeed(host, ...args) {
    const { code, stdout, stderr } = await cluster.run(host, ...args);
    expect(code, stderr).toBe(0);
    return stdout.trim();
  }

  /** Returns a client that trusts the host's current CAs, with its administrator's certificate by default. */
  async function connect(host = first, certificate = {}) {
    const tls = { ...(await adminOf(host)), ...certificate, ca: read('pki/ca.crt', host) };
    const servers = [{ host: '127.0.0.1', port: ports.get(host) }];
    return createApiClient(createOsPlatform({ hostname: 'test', tls }), {
      servers,
      tls: 'mutual',
      userAgent: 'test',
    });
  }

  const status = async (host = first) => (await connect(host)).read('/drydock/ca-rotation');
  const readPod = async () => (await connect()).read('/api/v1/namespaces/default/pods/web:8080/proxy/');
  const readSecret = async (name, host = first) =>
    (await (await connect(host)).resource(secrets).get(name, namespace)).data;
  const useToken = async (token, host = first) => (await connect(host)).withToken(() => token).read('/apis');

  async function expectOnlyNewKeys(host) {
    expect(keysIn(read('pki/ca.crt', host))).toHaveLength(1);
    await expect((await connect(host, old.admin)).resource(secrets).list()).rejects.toMatchObject({
      code: 401,
    });
    for (const token of [old.pod.token, old.robot, old.serverToken.slice(0, 23)])
      await expect(useToken(token, host)).rejects.toMatchObject({ code: 401 });
    await useToken(atob((await readSecret('robot', host)).token), host);
    expect(await readSecret('password', host)).toEqual({ value: btoa('kept') });
    const { items } = await (await connect(host)).resource(configMaps).list();
    const published = new Set(items.flatMap((one) => keysIn(Object.values(one.data ?? {}).join())));
    const own = ['ca.crt', 'kubelet-serving-ca.crt', 'front-proxy/ca.crt'].flatMap((name) =>
      keysIn(read(`pki/${name}`, host)),
    );
    expect(published).toEqual(new Set(own));
    expect(own.filter((key) => !old.cas.includes(key))).toHaveLength(3);
  }

  beforeAll(async () => {
    hosts = await TestHosts.create(3);
    [first, second, agent] = hosts.all;
    cluster = new TestCluster(first);
    await cluster.startServer(first, ['--agent']);
    await Promise.all([cluster.startServer(second), cluster.startAgent(agent)]);
    for (const host of hosts.all) ports.set(host, await host.forwardPort(6443));
    const client = await connect();
    const containers = [{ name: 'main', image: 'host', command: [process.execPath, '-e', program] }];
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'web' },
      spec: { nodeName: first.name, containers },
    };
    await until(() =>
      client.resource(pods).patch('web', pod, { type: 'apply', fieldManager: 'test', namespace }),
    );
    const annotations = { 'kubernetes.io/service-account.name': 'default' };
    for (const secret of [
      { metadata: { name: 'password' }, data: { value: btoa('kept') } },
      { metadata: { name: 'robot', annotations }, type: 'kubernetes.io/service-account-token' },
    ])
      await client.resource(secrets).create(secret, namespace);
    old = {
      pod: await until(readPod),
      robot: await until(async () => atob((await readSecret('robot')).token)),
      admin: await adminOf(first),
      serverToken: cluster.token('server'),
      cas: keysIn(read('pki/ca.crt') + read('pki/kubelet-serving-ca.crt') + read('pki/front-proxy/ca.crt')),
    };
    await until(async () =>
      expect((await client.resource(nodes).get(agent.name)).metadata.annotations).toHaveProperty([
        'drydock.dev/cluster-ca',
      ]),
    );
    await succeed(first, 'snapshot', 'save', '/var/lib/before');
  }, 400_000);

  afterAll(() => hosts.close());

  it('runs only on a server, and keeps the old CA for a node that is down until it is forced', async () => {
    expect((await cluster.run(agent, 'certs', 'rotate-ca')).stderr).toContain("Run this on a server's host");
    await agent.crash();
    expect(await rotate('--timeout', '1', '--grace', '0')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`node ${agent.name}`),
    });
    await until(async () =>
      expect(await status()).toMatchObject({
        stage: 'trust',
        waitingFor: [{ kind: 'node', name: agent.name }],
      }),
    );
    await (await connect(second, old.admin)).resource(secrets).list();
    await succeed(first, 'snapshot', 'save', '/var/lib/during');
    expect((await rotate('--timeout', '1', '--pause', '--force')).stdout).toContain(
      `Left behind: node ${agent.name}\n`,
    );
  });

  it('survives a power cut, keeps the pod running, and shuts out the old credentials', async () => {
    const watcher = (await connect(first, old.admin)).resource(secrets);
    const { resourceVersion } = (await watcher.list()).metadata;
    const watch = (async () => {
      for await (const _ of watcher.watch({ resourceVersion }));
    })().catch(() => {});
    const command = rotate('--timeout', '200');
    await vi.waitFor(() => expect(keysIn(read('pki/ca.crt', second))[0]).not.toBe(old.cas[0]), {
      timeout: 120_000,
      interval: 5,
    });
    await second.crash();
    await second.boot();
    await cluster.startServer(second);
    expect(await command).toMatchObject({ code: 0, stdout: expect.stringContaining('complete: ') });
    await watch;
    for (const host of [first, second]) await expectOnlyNewKeys(host);
    await until(async () =>
      expect(await readPod()).toMatchObject({ started: old.pod.started, ca: read('pki/ca.crt') }),
    );
    await useToken((await readPod()).token);
    await until(async () => (await connect(second)).read(`/api/v1/nodes/${first.name}/proxy/pods`));
    expect(read('server-token', second)).toBe(read('server-token'));
    await useToken(cluster.token('server').slice(0, 23));
  });

  it('lets the node that was left behind rejoin with a new token', async () => {
    await agent.boot();
    await (await connect()).resource(nodes).delete(agent.name);
    await cluster.launchAgent(agent, false, ['--token', await succeed(first, 'token', 'create', '--quiet')])
      .ready;
    await until(async () => {
      await (await connect()).read(`/api/v1/nodes/${agent.name}/proxy/pods`);
      expect(await status()).toMatchObject({ waitingFor: [], leftBehind: [] });
    });
    expect(readFileSync(agent.pathOf('/var/lib/drydock/agent/pki/ca.crt'), 'utf8')).toBe(read('pki/ca.crt'));
  });

  it('restores earlier snapshots on a new host, without going back to the old keys', async () => {
    for (const name of ['/var/lib/before', '/var/lib/during'])
      copyFileSync(first.pathOf(name), agent.pathOf(name));
    const token = cluster.token('server');
    for (const host of hosts.all) await cluster.processOf(host).stop('SIGKILL');
    const restore = ['snapshot', 'restore', '/var/lib/during', '--replace', '--token'];
    expect((await cluster.run(agent, ...restore, old.serverToken)).stderr).toContain('wrong token');
    await succeed(agent, ...restore, token);
    await cluster.startServer(agent);
    await until(async () => expect(await readSecret('password', agent)).toEqual({ value: btoa('kept') }));
    for (const { name } of [first, agent]) await (await connect(agent)).resource(nodes).delete(name);
    await until(async () => expect((await status(agent)).stage).toBe('complete'));
    await cluster.processOf(agent).stop();

    await succeed(agent, 'snapshot', 'restore', '/var/lib/before', '--token', old.serverToken);
    await cluster.startServer(agent);
    await until(async () => expect((await status(agent)).stage).toBe('complete'));
    await expectOnlyNewKeys(agent);
    expect(read('server-token', agent).trim()).toBe(token);
  });
});
