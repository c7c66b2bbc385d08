import { beforeAll, expect, it } from 'vitest';

import { isPodReady } from '../../src/api/pods/state.ts';
import type { Container, Pod } from '../../src/api/types/pod.ts';
import type { TestHost } from '../../sim/test-hosts/test-host.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { configMaps, pods, services } from '../../src/client/resources.ts';
import { eventually } from '../e2e/live-cluster.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import type { TestCluster } from './test-cluster.ts';

const units = '/etc/systemd/system';

const namespace = 'default';
const millisMax = 60_000;

export function testContainerdNode(started) {
  let server: TestHost;
  let node: TestHost;
  let cluster: TestCluster;
  let client: ApiClient;
  let image, flagsOf;

  const podNamed = (name: string): Promise<Pod> => client.resource(pods).get(name, namespace);
  const run = (name: string, script: string, more: Partial<Container> = {}): Promise<Pod> =>
    client.resource(pods).create({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace, labels: { app: name } },
      spec: {
        nodeName: node.name,
        restartPolicy: 'Never',
        terminationGracePeriodSeconds: 1,
        containers: [{ name: 'main', image, command: ['sh', '-c', script], ...more }],
        volumes: [{ name: 'site', configMap: { name: 'site' } }],
      },
    });
  /** Requests the Service by name from a new pod, and returns the response body. */
  const visit = async (name: string): Promise<string | undefined> => {
    await run(name, 'until busybox wget -qO /dev/termination-log http://web/; do sleep 1; done');
    await eventually(
      `${name} has succeeded`,
      millisMax,
      async () => (await podNamed(name)).status?.phase === 'Succeeded',
    );
    return (await podNamed(name)).status?.containerStatuses?.[0]?.state?.terminated?.message;
  };

  beforeAll(() => {
    ({ server, cluster, client, image, flagsOf } = started());
    [, node] = started().agents;
  });

  it('provides volumes, probes, DNS and Services', async () => {
    await client.resource(configMaps).create({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'site', namespace },
      data: { 'index.html': 'ahoy' },
    });
    await client.resource(services).create({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'web', namespace },
      spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] },
    });
    await run('web', 'busybox httpd -p 127.0.0.1:8081 -h /site; exec busybox httpd -f -p 8080 -h /site', {
      volumeMounts: [{ name: 'site', mountPath: '/site' }],
      readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 1 },
      resources: { limits: { cpu: '500m', memory: '64Mi' } },
    });
    await eventually('web is ready', millisMax, async () => isPodReady(await podNamed('web')));
    expect(await visit('first')).toBe('ahoy');
  });

  it('forwards a port of a pod’s own localhost', requires('kubectl'), async () => {
    const flags = ['--kubeconfig', '/var/lib/drydock/server/kubeconfig'];
    const forward = server.start(findTool('kubectl')!, [...flags, 'port-forward', 'web', '8081']);
    await forward.waitForOutput('Forwarding from 127.0.0.1');
    const fetchScript = `fetch('http://127.0.0.1:8081').then((response) => response.text()).then(console.log)`;
    expect(await server.run('node', ['-e', fetchScript])).toMatchObject({ stdout: 'ahoy\n' });
    await forward.stop();
  });

  it('resizes a pod if the node has capacity', async () => {
    const resize = (cpu: string) => {
      const containers = [{ name: 'main', resources: { requests: { cpu }, limits: { cpu } } }];
      return client
        .resource(pods)
        .patch('web', { spec: { containers } }, { type: 'strategic', namespace, subresource: 'resize' });
    };
    const isApplied = async () =>
      (await podNamed('web')).status?.containerStatuses?.[0]?.resources?.limits?.cpu === '700m';
    await expect(resize('4096')).rejects.toThrow("node didn't have enough allocatable resources");
    await resize('700m');
    await eventually('the resize is complete', millisMax, isApplied);
    expect((await podNamed('web')).status!.conditions!.map(({ type }) => type)).not.toContain(
      'PodResizePending',
    );
  });

  it('adopts its containers after kill -9', async () => {
    const containerID = (await podNamed('web')).status?.containerStatuses?.[0]?.containerID;
    expect(containerID).toMatch(/^containerd:/);
    await cluster.processOf(node).stop('SIGKILL');
    await cluster.launchAgent(node, false, flagsOf(node)).ready;
    expect(await visit('second')).toBe('ahoy');
    expect((await podNamed('web')).status?.containerStatuses).toMatchObject([
      { containerID, restartCount: 0 },
    ]);
  });

  it('is started the same way by its systemd unit', requires('systemd'), async () => {
    expect(await cluster.run(node, 'agent', '--systemd', '--runtime', 'containerd')).toMatchObject({
      code: 0,
    });
    const { stdout } = await node.run('cat', [`${units}/drydock-agent.service`]);
    expect(stdout).toMatch(/^ExecStart=.* "--runtime" "containerd"/m);
  });

  it('removes the bridge ports of deleted pods', async () => {
    const atBridge = async () => {
      const { stdout } = await node.run('ip', ['-json', 'link', 'show', 'master', 'drydock0']);
      return JSON.parse(stdout).map(({ ifalias }) => ifalias);
    };
    expect((await atBridge()).length).toBeGreaterThan(1);
    for (const name of ['web', 'first', 'second']) await client.resource(pods).delete(name, { namespace });
    await eventually(
      'no pod',
      millisMax,
      async () => (await client.resource(pods).list()).items.length === 0,
    );
    await expect.poll(atBridge, { timeout: millisMax, interval: 200 }).toEqual(['dns']);
  });
}
