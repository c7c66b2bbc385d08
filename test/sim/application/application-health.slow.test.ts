import { beforeAll, describe, expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import type { SimulationReport } from '../../../sim/scenario/report.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { service, workload, type WorkloadOptions } from './application-manifests.ts';
import { engine } from '../engine/engine.ts';

const on = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
const probe = (path: string) => ({ httpGet: { port: 80, path }, periodSeconds: 2 });
const calls = (host: string) => ({ env: [{ name: 'HOST', value: host }], readinessProbe: probe('/ready') });
const sleeps = (seconds: number) => ({ lifecycle: { preStop: { sleep: { seconds } } } });

const served: Readonly<Record<string, WorkloadOptions>> = {
  db: {},
  deep: { container: { ...calls('db'), livenessProbe: probe('/ready') } },
  shallow: { container: { ...calls('db'), livenessProbe: probe('/live') } },
  agents: { kind: 'DaemonSet', spec: { replicas: undefined }, pod: { nodeSelector: {} } },
  front: { container: calls('agents') },
  remote: { pod: on('agent-2') },
  callers: {
    kind: 'DaemonSet',
    spec: { replicas: undefined },
    pod: { nodeSelector: {} },
    container: { env: calls('remote').env },
  },
  slow: { container: { livenessProbe: probe('/live') } },
  hasty: { replicas: 2, container: sleeps(1) },
  patient: { replicas: 2, container: sleeps(4) },
  guard: {},
};

const webhook = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  kind: 'ValidatingWebhookConfiguration',
  metadata: { name: 'guard' },
  webhooks: [
    {
      name: 'guard.example.com',
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
      clientConfig: { service: { name: 'guard', namespace: 'default', port: 80 } },
      rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }],
    },
  ],
};

const scenario = {
  name: 'health',
  cluster: { servers: 1, agents: 2, 'control-plane': 'lean', infer: true },
  objects: [
    ...Object.entries(served).flatMap(([name, options]) => [
      service(name),
      workload(name, { pod: on('agent-1'), ...options }),
    ]),
    service('voters', { selector: { app: 'agents' } }),
    service('misrouted', { selector: { app: 'db' }, ports: [{ port: 81 }] }),
    workload('worker', { pod: on('agent-2') }),
    webhook,
  ],
  behaviours: [{ image: 'slow', start: '30s' }],
  workload: {
    health: true,
    service: [
      ...['front', 'shallow', 'misrouted', 'callers'].map((name) => ({ name })),
      ...['hasty', 'patient'].map((name) => ({ name, via: 'ingress', delay: '3s' })),
      { name: 'voters', quorum: 2 },
    ],
  },
  timeline: [
    ...['hasty', 'patient'].map((name) => ({ at: '10s', rollout: { restart: { deployment: name } } })),
    { at: '10s', scale: { deployment: 'db', replicas: 0 } },
    { at: '22s', scale: { deployment: 'db', replicas: 1 } },
    // The clients have become steady by now.
    { at: '40s', crash: 'agent-2' },
    { at: '41s', scale: { deployment: 'guard', replicas: 0 } },
    { at: '43s', scale: { deployment: 'guard', replicas: 1 } },
    { when: { 'pods-running': { labels: { app: 'guard' }, count: 1 } }, within: '2s', heal: 'all' },
  ],
  expect: { always: [] },
  duration: '1s',
};

describe('an application whose behaviours are inferred', () => {
  let report: SimulationReport;
  beforeAll(async () => {
    report = await simulate(readScenario(JSON.stringify(scenario), 'health.yaml', '.'), { seed: 1, engine });
  });
  const resultOf = (name: string) => report.services?.find((one) => one.service === `default/${name}`);
  const culpritsOf = (reason: string) =>
    report.causes
      ?.filter((one) => one.reason === reason)
      .map(({ culprit }) => `${culprit?.kind} ${culprit?.name}`);

  it('is down as far as its dependency is', () => {
    expect(resultOf('front').outages).toMatchObject([
      { extent: 'partial', reason: 'dependency', culprit: { name: 'agents' } },
    ]);
    expect(resultOf('shallow').outages).toMatchObject([
      { extent: 'full', reason: 'dependency', culprit: { name: 'db' } },
    ]);
  });

  it('blames a dependency that fails together with one of its own pods', () => {
    expect(resultOf('callers').outages).toMatchObject([{ extent: 'full', reason: 'dependency' }]);
  });

  it('loses containers to the liveness probes that fail', () => {
    expect(culpritsOf('restart-cascade')).toEqual(['Deployment deep']);
    expect(culpritsOf('probe-kills-start')).toEqual(['Deployment slow']);
  });

  it('loses requests if a pod stops before the ingress has removed it', () => {
    expect(resultOf('hasty').outages[0]).toMatchObject({ reason: 'load-balancer-delay' });
    expect(resultOf('patient').failures).toBe(0);
  });

  it('is down without its quorum', () => {
    expect(resultOf('voters').outages).toMatchObject([
      { extent: 'full', reason: 'quorum', details: { available: 1, trigger: 'node-failure' } },
    ]);
  });

  it('does not respond on an undeclared port', () => {
    expect(resultOf('misrouted').diagnosis).toMatchObject({
      reason: 'target-port',
      culprit: { kind: 'Service' },
    });
  });

  it('cannot create pods while its webhook is down', () => {
    expect(culpritsOf('webhook')).toEqual(['ValidatingWebhookConfiguration guard']);
  });

  it('has the downtime of a workload without a Service measured', () => {
    expect(report.workloads).toMatchObject([
      { workload: 'Deployment default/worker', outages: [{ reason: 'node-failure' }] },
    ]);
  });
});
