import { afterEach, beforeEach, expect, it } from 'vitest';

import type { Deployment } from '../../../src/api/types/apps.ts';
import type { HorizontalPodAutoscaler } from '../../../src/api/types/autoscaling.ts';
import { namespaces } from '../../../src/client/resources.ts';
import { horizontalPodAutoscaler } from '../../../src/controllers/autoscaling/horizontal-pod-autoscaler.ts';
import { failure, json } from '../../client/fake-api-server.ts';
import { meta, pod } from '../builders.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

let lab: ControllerHarness;
/** CPU usage of each pod in millicores. Undefined means that the metrics API is not served. */
let usage: number | undefined;

const path = '/apis/apps/v1/namespaces/default/deployments/web';
const replicas = () => lab.server.get<Deployment>(path)!.spec.replicas;
const storedStatus = () =>
  lab.server.get<HorizontalPodAutoscaler>(
    '/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers/web',
  )!.status!;
const condition = (type: string) => storedStatus().conditions?.find((each) => each.type === type);

beforeEach(() => {
  usage = 100;
  lab = new ControllerHarness(horizontalPodAutoscaler);
  const { server } = lab;
  server.intercept = ({ method, path: requestPath, body }) => {
    if (requestPath.startsWith('/apis/metrics.k8s.io/')) {
      if (usage === undefined)
        return failure(404, 'NotFound', 'the server could not find the requested resource');
      const timestamp = new Date(lab.platform.clock.wallMillis()).toISOString();
      const items = lab.pods().map(({ metadata }) => ({
        metadata: { name: metadata.name },
        timestamp,
        window: '15s',
        containers: [{ name: 'main', usage: { cpu: `${usage}m` } }],
      }));
      return json(200, { items });
    }
    if (requestPath !== `${path}/scale`) return undefined;
    const deployment = server.get<Deployment>(path)!;
    if (method === 'PUT') {
      const { spec } = JSON.parse(new TextDecoder().decode(body)) as Pick<Deployment, 'spec'>;
      server.put('/apis/apps/v1/deployments', { ...deployment, spec: { ...deployment.spec, ...spec } });
    }
    const status = { replicas: replicas(), selector: 'app=web' };
    return json(200, {
      kind: 'Scale',
      metadata: deployment.metadata,
      spec: { replicas: replicas() },
      status,
    });
  };
  server.put('/apis/apps/v1/deployments', {
    kind: 'Deployment',
    metadata: meta('web'),
    spec: { replicas: 2 },
  });
  const startTime = '2026-01-01T00:00:00Z';
  for (const name of ['a', 'b']) {
    const base = pod(name, { ready: true, readySince: startTime });
    const resources = { requests: { cpu: '200m' } };
    const containers = [{ name: 'main', image: 'i', resources }];
    server.put('/api/v1/pods', { ...base, spec: { containers }, status: { ...base.status, startTime } });
  }
  const target = { type: 'Utilization', averageUtilization: 50 };
  server.put('/apis/autoscaling/v2/horizontalpodautoscalers', {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: meta('web'),
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      minReplicas: 1,
      maxReplicas: 5,
      metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }],
    },
  });
});
afterEach(() => lab.stop());

it("scales a Deployment by its pods' CPU utilization and reports it", async () => {
  await lab.advanceSeconds(2);
  expect(replicas()).toBe(2);
  expect(storedStatus()).toMatchObject({
    currentReplicas: 2,
    desiredReplicas: 2,
    currentMetrics: [
      { type: 'Resource', resource: { current: { averageUtilization: 50, averageValue: '100m' } } },
    ],
  });
  usage = 190;
  await lab.advanceSeconds(15);
  expect(replicas()).toBe(4);
  expect(storedStatus()).toMatchObject({ desiredReplicas: 4, lastScaleTime: expect.any(String) });
  expect(condition('AbleToScale')).toMatchObject({ status: 'True', reason: 'SucceededRescale' });
});

it('does not scale while metrics are unavailable', async () => {
  usage = undefined;
  await lab.advanceSeconds(2);
  expect(replicas()).toBe(2);
  expect(condition('ScalingActive')).toMatchObject({ status: 'False', reason: 'FailedGetResourceMetric' });
  usage = 190;
  await lab.advanceSeconds(15);
  expect(condition('ScalingActive')).toMatchObject({ status: 'True', reason: 'ValidMetricFound' });
});

function updateSpec(spec: object): void {
  const autoscalers = '/apis/autoscaling/v2/horizontalpodautoscalers';
  const old = lab.server.get<HorizontalPodAutoscaler>(
    '/apis/autoscaling/v2/namespaces/default/horizontalpodautoscalers/web',
  )!;
  lab.server.put(autoscalers, { ...old, spec: { ...old.spec, ...spec } });
}

const podsMetric = (metric: object) => ({
  metrics: [{ type: 'Pods', pods: { metric, target: { type: 'AverageValue', averageValue: '1' } } }],
});

it.each([
  ['AbleToScale', { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: '\ud800' } }],
  ['ScalingActive', podsMetric({ name: 'a', selector: { matchLabels: { a: '\ud800' } } })],
])('sets %s to False for a lone surrogate, which cannot be encoded in a URL', async (type, spec) => {
  updateSpec(spec);
  await lab.advanceSeconds(2);
  expect(condition(type)).toMatchObject({ status: 'False' });
});

it.each([{}, { value: 'NaN' }, { value: '9'.repeat(400) }, { value: 'a', windowSeconds: 0.5 }])(
  'treats an invalid quantity from an adapter as a missing metric (%#)',
  async (item) => {
    const { intercept } = lab.server;
    const items = [{ describedObject: { name: 'a' }, ...item }];
    lab.server.intercept = (request) =>
      request.path.startsWith('/apis/custom.metrics.k8s.io/') ? json(200, { items }) : intercept?.(request);
    updateSpec(podsMetric({ name: 'a' }));
    await lab.advanceSeconds(2);
    expect(condition('ScalingActive')).toMatchObject({ status: 'False', reason: 'FailedGetPodsMetric' });
  },
);

it('compares the usage with pod-level requests, without the overhead', async () => {
  for (const one of lab.pods())
    lab.server.put('/api/v1/pods', {
      ...one,
      spec: { ...one.spec, overhead: { cpu: '1' }, resources: { requests: { cpu: '1' } } },
    });
  await lab.advanceSeconds(17);
  expect(storedStatus().currentMetrics).toMatchObject([
    { resource: { current: { averageUtilization: 10 } } },
  ]);
});

it('ignores the usage of a pod that it does not know', async () => {
  await lab.advanceSeconds(2);
  lab.server.holdEvents('pods');
  lab.server.put('/api/v1/pods', pod('c', { ready: true }));
  await lab.advanceSeconds(15);
  expect(replicas()).toBe(2);
});

it('keeps a recommendation that it failed to follow', async () => {
  updateSpec({ behavior: { scaleDown: { stabilizationWindowSeconds: 40 } } });
  await lab.advanceSeconds(2);
  const { intercept } = lab.server;
  lab.server.intercept = (request) =>
    request.method === 'PUT' && request.path.endsWith('/scale')
      ? failure(403, 'Forbidden', 'no')
      : intercept(request);
  usage = 190;
  await lab.advanceSeconds(45);
  lab.server.intercept = intercept;
  usage = 10;
  await lab.advanceSeconds(15);
  expect(replicas()).toBe(2);
});

it('reads the metric of a Namespace only from its own namespace', async () => {
  const paths: string[] = [];
  const { intercept } = lab.server;
  const objects = [
    '/api/v1/pods',
    '/apis/apps/v1/deployments',
    '/apis/autoscaling/v2/horizontalpodautoscalers',
  ].map((collection) => [collection, lab.server.objects(collection)[0]] as const);
  await lab.advanceSeconds(1);
  await lab.stop();
  lab = new ControllerHarness(withContext(horizontalPodAutoscaler, { served: { refOf: () => namespaces } }));
  for (const [collection, object] of objects) lab.server.put(collection, object);
  lab.server.intercept = (request) => {
    paths.push(request.path);
    return request.path.includes('custom.metrics') ? json(200, { items: [] }) : intercept(request);
  };
  const describedObject = { kind: 'Namespace', name: 'other' };
  updateSpec({
    metrics: [
      { type: 'Object', object: { describedObject, metric: { name: 'load' }, target: { value: '1' } } },
    ],
  });
  await lab.advanceSeconds(2);
  expect(paths).toContain('/apis/custom.metrics.k8s.io/v1beta2/namespaces/default/metrics/load');
});
