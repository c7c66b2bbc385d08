import { expect, it } from 'vitest';

import { readKubeletMetrics } from '../../../src/apiserver/resource-metrics/kubelet-metrics.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import { Harness, pod, pods } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';
import type { TestPlatform } from '../test-platform.ts';
import { KubeletMetrics } from './kubelet-metrics.ts';

const group = '/apis/metrics.k8s.io/v1beta1';

interface Fixture {
  readonly h: Harness;
  /** Keyed by host. */
  readonly kubelets: Map<string, KubeletMetrics>;
  /** The hosts that were scraped, in order. */
  readonly asked: string[];
}

/**
 * Starts a cluster with nodes `a` and `b` at 10.0.0.1 and 10.0.0.2. The pod `web` has two containers and runs
 * on `a`.
 */
async function start(): Promise<Fixture> {
  const asked: string[] = [];
  const kubelets = new Map<string, KubeletMetrics>();
  const platform: TestPlatform = testPlatform(1, async ({ host }, { path }): Promise<HttpResponse> => {
    asked.push(host);
    const kubelet = kubelets.get(host);
    if (kubelet === undefined || path !== '/metrics/resource') throw new NetworkError('ECONNREFUSED', 'gone');
    const body = new TextEncoder().encode(kubelet.text(platform.clock.wallMillis()));
    return { status: 200, headers: {}, body };
  });
  const h = await Harness.start({ platform });
  expect((await h.get(group)).status).toBe(404);
  for (const [name, host] of [
    ['a', '10.0.0.1'],
    ['b', '10.0.0.2'],
  ] as const) {
    kubelets.set(host, new KubeletMetrics(platform.clock.wallMillis()));
    await h.must('POST', '/api/v1/nodes', { metadata: { name, labels: { zone: name } } });
    await h.patch(`/api/v1/nodes/${name}/status`, {
      status: {
        addresses: [{ type: 'InternalIP', address: host }],
        daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    });
  }
  await h.must('POST', pods, { ...pod('web'), metadata: { name: 'web', labels: { app: 'web' } } });
  await h.must('POST', `${pods}/web/binding`, {
    metadata: { name: 'web' },
    target: { kind: 'Node', name: 'a' },
  });
  await h.patch(`${pods}/web/status`, { status: { phase: 'Running' } });
  kubelets
    .get('10.0.0.1')!
    .containers.push(
      { pod: 'web', namespace: 'default', name: 'main', cores: 0.25, memoryBytes: 64 * 1024 ** 2 },
      { pod: 'web', namespace: 'default', name: 'side', cores: 0.05, memoryBytes: 16 * 1024 ** 2 },
    );
  return { h, kubelets, asked };
}

/** Sends a request and advances the clock by the time that two scrapes take. */
async function read({ h }: Fixture, path: string, headers: Record<string, string> = {}): Promise<Json> {
  const response = h.get(`${group}/${path}`, headers);
  await h.platform.clock.advance(1_000);
  return (await response).json;
}

it('reports the usage of nodes and pods after two scrapes', async () => {
  const fixture = await start();
  const { items, ...list } = await read(fixture, 'nodes');
  expect(list).toMatchObject({ kind: 'NodeMetricsList', apiVersion: 'metrics.k8s.io/v1beta1' });
  expect(items).toMatchObject([
    { metadata: { name: 'a', labels: { zone: 'a' } }, window: '1s', usage: { cpu: '500m', memory: '1Gi' } },
    { metadata: { name: 'b' } },
  ]);
  expect(fixture.asked).toEqual(['10.0.0.1', '10.0.0.2', '10.0.0.1', '10.0.0.2']);
  expect(await read(fixture, 'namespaces/default/pods/web')).toMatchObject({
    kind: 'PodMetrics',
    metadata: { name: 'web', namespace: 'default', labels: { app: 'web' } },
    window: '1s',
    containers: [
      { name: 'main', usage: { cpu: '250m', memory: '64Mi' } },
      { name: 'side', usage: { cpu: '50m', memory: '16Mi' } },
    ],
  });
  // A recent scrape is reused.
  expect(fixture.asked).toHaveLength(4);
  await fixture.h.platform.clock.advance(15_000);
  expect((await read(fixture, 'nodes/a'))['window']).toBe('16s');
});

it('scrapes only the kubelets of the selected pods', async () => {
  const fixture = await start();
  expect((await read(fixture, 'pods?labelSelector=app%3Dother'))['items']).toEqual([]);
  expect(fixture.asked).toEqual([]);
  expect((await read(fixture, 'pods?labelSelector=app%3Dweb'))['items']).toHaveLength(1);
  expect(new Set(fixture.asked)).toEqual(new Set(['10.0.0.1']));
});

it('omits a node whose scrape fails, and does not retry it at once', async () => {
  const fixture = await start();
  fixture.kubelets.delete('10.0.0.2');
  expect((await read(fixture, 'nodes'))['items']).toMatchObject([{ metadata: { name: 'a' } }]);
  expect(await read(fixture, 'nodes/b')).toMatchObject({
    code: 404,
    message: 'nodemetrics.metrics.k8s.io "b" not found',
  });
  expect(fixture.asked.filter((host) => host === '10.0.0.2')).toHaveLength(1);
});

it('responds with a Table', async () => {
  const accept = 'application/json;as=Table;v=v1;g=meta.k8s.io';
  const { columnDefinitions, rows } = await read(await start(), 'pods', { accept });
  expect((columnDefinitions as Json[]).map(({ name }) => name as string)).toEqual([
    'Name',
    'cpu',
    'memory',
    'Window',
  ]);
  expect(rows[0].cells).toEqual(['web', '300m', '80Mi', '1s']);
});

it('is in discovery while there are kubelets, and yields to a metrics-server', async () => {
  const { h } = await start();
  const { resources } = await h.must('GET', group);
  expect(resources).toMatchObject([
    { name: 'nodes', namespaced: false, kind: 'NodeMetrics', verbs: ['get', 'list'] },
    { name: 'pods', namespaced: true, kind: 'PodMetrics', verbs: ['get', 'list'] },
  ]);
  const document = await h.must('GET', `/openapi/v3${group}`);
  expect(document['components'].schemas['io.k8s.metrics.v1beta1.NodeMetrics'].properties.usage).toBeDefined();
  // Installing a metrics-server creates this APIService, so it must not exist yet.
  const apiServices = '/apis/apiregistration.k8s.io/v1/apiservices';
  await h.must('POST', apiServices, {
    metadata: { name: 'v1beta1.metrics.k8s.io' },
    spec: {
      group: 'metrics.k8s.io',
      version: 'v1beta1',
      groupPriorityMinimum: 100,
      versionPriority: 100,
      insecureSkipTLSVerify: true,
      service: { namespace: 'kube-system', name: 'metrics' },
    },
  });
  await settle();
  expect((await h.get(`${group}/nodes`)).status).toBe(503);
  const accept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';
  expect((await h.get('/apis', { accept })).json['items']).toContainEqual({
    metadata: { name: 'metrics.k8s.io' },
    versions: [{ version: 'v1beta1', freshness: 'Stale' }],
  });
});

it.each(['NaN', '+Inf', '1e308'])('ignores a sample with the value %s', (amount) => {
  const text = `node_cpu_usage_seconds_total 1\nnode_memory_working_set_bytes ${amount}\n`;
  expect(readKubeletMetrics(text, 0).node).toBeUndefined();
});
