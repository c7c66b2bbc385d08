import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { beforeAll, expect, it } from 'vitest';

import { isPodReady } from '../../src/api/pods/state.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { configMaps, nodes, pods, services } from '../../src/client/resources.ts';
import { createSelfSigned } from '../../src/platform/os/crypto/pki.ts';
import { drydock, eventually } from '../e2e/live-cluster.ts';
import type { TestCluster } from './test-cluster.ts';

const namespace = 'default';
const millisMax = 60_000;
const agentData = '/var/lib/drydock/agent';
const greeter = `require('node:http').createServer((_, response) => response.end('"welcome"')).listen(8080)`;

/** An aggregated API server that accepts only clients of the given CA, and reports what it sees of a request. */
const extension = `
  const { CERT: cert, KEY: key, CA: ca, KUBERNETES_SERVICE_HOST: api } = process.env;
  require('node:https').createServer({ cert, key, ca, requestCert: true }, ({ socket, headers }, response) => {
    const seen = { proxy: socket.getPeerCertificate().subject.CN, user: headers['x-remote-user'], api };
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ kind: 'APIResourceList', resources: [], seen }));
  }).listen(8443);`;

export function testTrust(started) {
  let cluster: TestCluster;
  let client: ApiClient;
  /** Runs the server and an agent. */
  let h1: TestHost;
  let x: TestHost;
  let y: TestHost;

  const joinFlags = (name: string) => [
    'agent',
    `--name=${name}`,
    `--server=${h1.address}`,
    `--token=${cluster.token('agent')}`,
  ];
  const startPod = async (name: string, nodeName: string, program: string, env = {}) => {
    const variables = Object.entries(env).map(([key, value]) => ({ name: key, value: String(value) }));
    const containers = [{ name, image: 'host', command: ['node', '-e', program], env: variables }];
    // The node is NotReady while its agent is stopped.
    const spec = { nodeName, containers, tolerations: [{ operator: 'Exists' }] };
    await client
      .resource(pods)
      .create({ apiVersion: 'v1', kind: 'Pod', metadata: { name, labels: { app: name } }, spec }, namespace);
    await eventually(`${name} is ready`, millisMax, async () => isPodReady(await podNamed(name)));
  };
  const podNamed = (name: string) => client.resource(pods).get(name, namespace);
  const podCidrOf = async (name: string) => (await client.resource(nodes).get(name)).spec.podCIDR!;
  /** Waits until the server's host reaches the pod at an address in the node's pod CIDR. */
  const expectReachable = (pod: string, node: string) =>
    eventually(`${pod} is reachable`, millisMax, async () => {
      const prefix = (await podCidrOf(node)).replace(/0\/24$/, '');
      if ((await podNamed(pod)).status?.podIP?.startsWith(prefix) !== true) return false;
      return (await client.read(`/api/v1/namespaces/${namespace}/pods/${pod}:8080/proxy/`)) === 'welcome';
    });

  beforeAll(async () => {
    ({ server: h1, cluster } = started());
    [x, y] = started().emptyHosts;
    // Without a route that covers them, a host cannot connect to ClusterIPs.
    await h1.run('ip', ['route', 'add', 'default', 'dev', 'eth0']);
    client = cluster.clientAt([{ host: '127.0.0.1', port: await h1.forwardPort(6443) }], 20_000);
    await cluster.startAgent(h1);
    // The agent creates its Node before the kubelet reports an address in it.
    await eventually('the node has an address', millisMax, async () => {
      const { status } = await client.resource(nodes).get(h1.name);
      return (status?.addresses ?? []).length > 0;
    });
  }, 3 * millisMax);

  it("signs a kubelet's certificate for the API server's address with the kubelet serving CA only", async () => {
    const read = (file: string) => new X509Certificate(readFileSync(h1.pathOf(`${agentData}/pki/${file}`)));
    const { data } = await client.resource(configMaps).get('kubelet-serving-ca.crt', 'kube-public');
    const serving = read('serving.crt');
    expect(serving.checkIP(h1.address)).toBe(h1.address);
    expect(serving.verify(read('ca.crt').publicKey)).toBe(false);
    expect(serving.verify(new X509Certificate(data!['ca.crt']!).publicKey)).toBe(true);
    const clientAuth = '1.3.6.1.5.5.7.3.2';
    for (const file of ['host.crt', 'kube-proxy/host.crt']) expect(read(file).keyUsage).toEqual([clientAuth]);
    expect(await client.read(`/api/v1/nodes/${h1.name}/proxy/pods`)).toMatchObject({ kind: 'PodList' });
  });

  it('serves an aggregated API that trusts the published front-proxy CA', async () => {
    const { data = {} } = await client
      .resource(configMaps)
      .get('extension-apiserver-authentication', 'kube-system');
    expect(data).toMatchObject({
      'client-ca-file': readFileSync(h1.pathOf(`${agentData}/pki/ca.crt`), 'utf8'),
      'requestheader-allowed-names': '["front-proxy-client"]',
      'requestheader-username-headers': '["X-Remote-User"]',
    });
    const { cert, key } = await createSelfSigned({
      commonName: 'extension',
      hosts: ['extension.default.svc'],
      days: 1,
    });
    await startPod('extension', h1.name, extension, {
      CERT: cert,
      KEY: key,
      CA: data['requestheader-client-ca-file'],
    });
    const spec = { selector: { app: 'extension' }, ports: [{ port: 443, targetPort: 8443 }] };
    await client
      .resource(services)
      .create({ apiVersion: 'v1', kind: 'Service', metadata: { name: 'extension' }, spec }, namespace);
    const apiService = {
      apiVersion: 'apiregistration.k8s.io/v1',
      kind: 'APIService',
      metadata: { name: 'v1.example.test' },
      spec: {
        group: 'example.test',
        version: 'v1',
        service: { namespace, name: 'extension' },
        caBundle: btoa(cert),
        groupPriorityMinimum: 1000,
        versionPriority: 1,
      },
    };
    await h1.run('tee', ['/var/lib/drydock/server/manifests/api.json'], {
      input: JSON.stringify(apiService),
    });
    await eventually('the API is available', millisMax, async () => {
      const { status } = (await client.read(
        '/apis/apiregistration.k8s.io/v1/apiservices/v1.example.test',
      )) as {
        status: { conditions: { status: string }[] };
      };
      const [available] = status.conditions;
      if (available?.status !== 'True') throw new Error(JSON.stringify(available));
      return true;
    });
    expect(await client.read('/apis/example.test/v1/things')).toMatchObject({
      seen: { proxy: 'front-proxy-client', user: 'kubernetes-admin', api: '10.96.0.1' },
    });
  });

  it('rejects a second host under the name of an existing node, and gives it no certificate', async () => {
    const { code, stderr } = await cluster.run(x, ...joinFlags(h1.name));
    expect(code).toBe(1);
    expect(stderr).toMatch(/node name "h1" is in use by another host: .*--name.*kubectl delete node h1/);
    expect(existsSync(x.pathOf(`${agentData}/pki/host.crt`))).toBe(false);
  });

  it('lets exactly one of two hosts join that use one name at the same time', async () => {
    const started = [x, y].map((host) => host.start(process.execPath, [drydock, ...joinFlags('twin')]));
    const loser = await Promise.race(started.map((one, i) => one.exited.then(() => i)));
    expect(started[loser]!.output).toContain('node name "twin" is in use by another host');
    await started[1 - loser]!.waitForOutput('kubelet started', millisMax);
    await started[1 - loser]!.stop();
    if (loser === 0) [x, y] = [y, x];
    expect(existsSync(y.pathOf(`${agentData}/pki/host.crt`))).toBe(false);
  });

  it('resumes a join that was interrupted after the Node was created', async () => {
    rmSync(x.pathOf(`${agentData}/agent.json`));
    await cluster.launchAgent(x, true, ['--name', 'twin']).ready;
    await startPod('greeter', 'twin', greeter);
    await expectReachable('greeter', 'twin');
  });

  it('registers again with the same pod CIDR when its Node is deleted while it runs', async () => {
    const before = await client.resource(nodes).get('twin');
    await client.resource(nodes).delete('twin');
    await eventually('the node is back', millisMax, async () => {
      const { metadata, spec, status } = await client.resource(nodes).get('twin');
      return (
        metadata.uid !== before.metadata.uid && spec.podCIDR !== undefined && status?.addresses !== undefined
      );
    });
    expect(await podCidrOf('twin')).toBe(before.spec.podCIDR);
    await expectReachable('greeter', 'twin');
    expect((await podNamed('greeter')).status?.containerStatuses?.[0]?.restartCount).toBe(0);
  });

  it.each([
    ['returns', true],
    ['runs', false],
  ])('moves its pods to a free pod CIDR if its own is taken when it %s', async (name, isStopped) => {
    const podCIDR = await podCidrOf('twin');
    if (isStopped) await cluster.processOf(x).stop();
    await client
      .resource(nodes)
      .create({ apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: { podCIDR } });
    await client.resource(nodes).delete('twin');
    if (isStopped) await cluster.startAgent(x, false);
    await cluster.processOf(x).waitForOutput('pod CIDR changed', millisMax);
    await expectReachable('greeter', 'twin');
    const assigned = await podCidrOf('twin');
    expect(assigned).not.toBe(podCIDR);
    expect(JSON.parse(readFileSync(x.pathOf(`${agentData}/agent.json`), 'utf8')).podCidr).toBe(assigned);
    const { stdout } = await x.run('ip', ['-4', '-o', 'address']);
    expect(stdout).not.toContain(podCIDR.replace('0/24', '1/24'));
  });

  it('rejects a returning host whose name another host has taken, and stops its pods', async () => {
    await cluster.processOf(x).stop();
    await client.resource(nodes).delete('twin');
    await cluster.launchAgent(y, true, ['--name', 'twin']).ready;
    const isPodRunning = async () => (await x.run('pgrep', ['-f', 'createServer'])).code === 0;
    expect(await isPodRunning()).toBe(true);
    expect(await cluster.run(x, 'agent')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('node name "twin" is in use by another host'),
    });
    expect(await isPodRunning()).toBe(false);
  });
}
