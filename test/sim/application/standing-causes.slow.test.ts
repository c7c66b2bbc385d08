import { beforeAll, describe, expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import type { SimulationReport } from '../../../sim/scenario/report.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { service, workload } from './application-manifests.ts';
import { engine } from '../engine/engine.ts';

const on = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
const pod = on('agent-1');
const everywhere = { kind: 'DaemonSet', spec: { replicas: undefined } };

function withProxy(name: string, proxy: object) {
  const container = {
    env: [
      { name: 'DB_HOST', value: '127.0.0.1' },
      { name: 'DB_PORT', value: '5432' },
    ],
    lifecycle: { preStop: { sleep: { seconds: 3 } } },
  };
  const { containers } = workload(name, { container }).spec.template.spec;
  return workload(name, {
    pod: { ...pod, containers: [...containers, { name: 'proxy', image: 'proxy', ...proxy }] },
  });
}

function autoscaler(name: string, spec: object = {}) {
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name },
    spec: { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name }, maxReplicas: 2, ...spec },
  };
}

const measured = ['front', 'unready', 'early', 'late', 'delayed'];
const scenario = {
  name: 'standing',
  cluster: { servers: 1, agents: 2, 'control-plane': 'lean', infer: true, timing: 'default' },
  objects: [
    ...[...measured, 'db'].map((name) => service(name)),
    workload('front', { pod, container: { env: [{ name: 'HOST', value: 'db' }] } }),
    workload('db', { pod: on('agent-2') }),
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { name: 'db' },
      spec: { podSelector: { matchLabels: { app: 'db' } } },
    },
    workload('unready', everywhere),
    withProxy('early', { ports: [{ containerPort: 5432 }] }),
    withProxy('late', {
      image: 'slow',
      args: ['--port=5432'],
      lifecycle: { preStop: { sleep: { seconds: 5 } } },
    }),
    withProxy('delayed', { args: ['--port=5432', '--min-sigterm-delay=5s'] }),
    workload('hook', {
      replicas: 3,
      pod,
      container: { lifecycle: { preStop: { exec: { command: ['sh', '-c', 'exit 1'] } } } },
    }),
    workload('sound', { pod, container: { resources: { requests: { cpu: '100m' } } } }),
    workload('rejected', { pod }),
    autoscaler('sound'),
    autoscaler('typo'),
  ],
  behaviours: [
    { image: 'slow', start: '4s' },
    { image: 'db', start: '5s' },
    { image: 'unready', fail: { readiness: { at: '21s' } } },
  ],
  workload: { health: true, service: measured.map((name) => ({ name, delay: '1s' })) },
  timeline: [
    ...['early', 'late', 'delayed', 'hook'].map((name) => ({
      at: '10s',
      rollout: { restart: { deployment: name } },
    })),
    {
      at: '10s',
      patch: {
        deployment: 'rejected',
        merge: { spec: { template: { spec: { priorityClassName: 'missing' } } } },
      },
    },
    { at: '20s', crash: 'agent-2' },
  ],
  expect: {},
  duration: '75s',
};

describe('causes in the application itself', () => {
  let report: SimulationReport;
  beforeAll(async () => {
    report = await simulate(readScenario(JSON.stringify(scenario), 'standing.yaml', '.'), {
      seed: 1,
      engine,
    });
  });

  function outagesOf(name: string) {
    const result = report.services?.find((one) => one.service === `default/${name}`);
    if (result?.status !== 'measured') throw new Error(`${name} was not measured: ${JSON.stringify(result)}`);
    return result.outages;
  }

  it('take precedence over a simultaneous fault', () => {
    expect(outagesOf('front')).toMatchObject([{ reason: 'network-policy', ongoing: true }]);
    expect(outagesOf('unready').at(-1)).toMatchObject({ reason: 'not-ready', extent: 'full' });
  });

  it('include the order of containers that call each other', () => {
    expect(outagesOf('early')[0]).toMatchObject({ reason: 'sidecar-stop-order' });
    expect(outagesOf('late')[0]).toMatchObject({ reason: 'sidecar-start-order' });
    expect(outagesOf('delayed')).toEqual([]);
  });

  it('include failure conditions and repeated Warning events', () => {
    expect(
      report.causes?.map(({ severity, reason, culprit }) => `${severity} ${reason} ${culprit?.name}`),
    ).toEqual(['error autoscaler typo', 'warning failure-condition rejected', 'warning warning-event hook']);
  });
});
