import { beforeAll, describe, expect, it } from 'vitest';

import type { Outage } from '../../../sim/cluster/service-report.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import type { SimulationReport } from '../../../sim/scenario/report.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { service, workload, type WorkloadOptions } from '../application/application-manifests.ts';
import { engine } from '../engine/engine.ts';
import { object, run, served } from './application-objects.ts';

const on = (node: string) => ({ nodeSelector: { 'kubernetes.io/hostname': node } });
const claim = {
  metadata: { name: 'data' },
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
};
const spread = (app: string) => ({
  topologySpreadConstraints: [
    {
      topologyKey: 'kubernetes.io/hostname',
      maxSkew: 1,
      whenUnsatisfiable: 'DoNotSchedule',
      labelSelector: { matchLabels: { app } },
    },
  ],
});

const workloads: Readonly<Record<string, WorkloadOptions>> = {
  steady: { pod: on('agent-3'), container: { lifecycle: { preStop: { sleep: { seconds: 1 } } } } },
  abrupt: { replicas: 2, pod: on('agent-3') },
  recreate: { replicas: 2, pod: on('agent-3'), spec: { strategy: { type: 'Recreate' } } },
  unprobed: { pod: on('agent-3'), container: { readinessProbe: undefined } },
  crashing: { pod: on('agent-3') },
  front: { pod: on('agent-3') },
  drained: { replicas: 2, pod: on('agent-4') },
  zonal: { replicas: 2, pod: { nodeSelector: { 'topology.kubernetes.io/zone': 'a' } } },
  wide: { replicas: 4, pod: spread('wide') },
  windows: {
    kind: 'DaemonSet',
    spec: { replicas: undefined },
    pod: { nodeSelector: { 'kubernetes.io/os': 'windows' } },
  },
  db: {
    kind: 'StatefulSet',
    pod: on('agent-1'),
    spec: { volumeClaimTemplates: [claim] },
    container: { volumeMounts: [{ name: 'data', mountPath: '/data' }] },
  },
};

const services = [
  ...Object.keys(workloads).map((name) => service(name)),
  service('headless', { clusterIP: 'None', selector: { app: 'wide' } }),
  service('published', { publishNotReadyAddresses: true, selector: { app: 'wide' } }),
  service('switched', { selector: { app: 'steady' } }),
  service('typo'),
  service('external', { type: 'ExternalName', externalName: 'example.com', selector: undefined }),
];

const scenario = {
  name: 'causes',
  cluster: {
    servers: 1,
    agents: [
      { count: 2, zone: 'a' },
      { count: 2, zone: 'b' },
    ],
  },
  objects: [...Object.entries(workloads).map(([name, options]) => workload(name, options)), ...services],
  behaviours: [
    { image: 'front', 'depends-on': [{ service: 'db' }] },
    { image: 'crashing', start: '1s', exit: { at: '9s', code: 3 } },
    { image: 'green', start: '3s' },
    { image: '*', start: '1s' },
  ],
  workload: {
    service: services.map(({ metadata: { name } }) => ({
      name,
      every: name === 'abrupt' ? '20ms' : '200ms',
    })),
  },
  timeline: [
    ...['steady', 'abrupt', 'recreate', 'unprobed'].map((name) => ({
      at: '8s',
      rollout: { restart: { deployment: name } },
    })),
    { at: '9s', apply: workload('green', workloads['unprobed']) },
    { at: '10s', patch: { service: 'switched', merge: { spec: { selector: { app: 'green' } } } } },
    { at: '13s', drain: 'agent-4' },
    { at: '16s', crash: { zone: 'a' } },
  ],
  expect: { bounds: { 'longest-outage': '5s' } },
  duration: '27s',
};

it('names the OOM kill of a replacement that has no readiness probe', async () => {
  const container = { resources: { limits: { memory: '10Mi' } } };
  const { violations } = await run({
    objects: served('web', container),
    behaviours: [{ image: 'large', start: '5s', memory: [{ after: '1s', use: '20Mi' }] }],
    workload: { service: [{ name: 'web' }] },
    timeline: [{ at: '7s', apply: served('web', { ...container, image: 'large' })[0] }],
    expect: { bounds: { 'longest-outage': '1s' } },
  });
  expect(violations[0]?.message).toContain('container web of web was OOMKilled');
});

it('ends the outage of a container that hangs until it is restarted', async () => {
  const { services: [report] = [] } = await run({
    objects: served('web'),
    behaviours: [{ image: 'web', start: '0s', fail: { liveness: { at: '6s', until: 'restart' } } }],
    workload: { service: [{ name: 'web' }] },
    timeline: [{ at: '8s', delete: { pods: { app: 'web' } } }],
    duration: '12s',
  });
  expect(report).toMatchObject({ longestOutageMillis: expect.closeTo(2200, -3) });
});

describe('the service workload', () => {
  let report: SimulationReport;
  beforeAll(async () => {
    report = await simulate(readScenario(JSON.stringify(scenario), 'causes.yaml', '.'), { seed: 1, engine });
  });

  const resultOf = (name: string) => report.services?.find((one) => one.service === `default/${name}`);
  function outagesOf(name: string, extent: Outage['extent']): readonly string[] {
    const result = resultOf(name);
    if (result?.status !== 'measured') throw new Error(`${name} was not measured: ${JSON.stringify(result)}`);
    return result.outages.filter((one) => one.extent === extent).map(({ cause }) => cause);
  }

  it("reports no failure for a healthy Service, although half of its clients' nodes lose power", () => {
    expect(resultOf('steady')).toMatchObject({ status: 'measured', failures: 0, availability: 1 });
  });

  it.each([
    [
      'zonal',
      /^both replicas of zonal were in zone a, which lost power; the replacement could not be scheduled: /,
    ],
    ['db', /^the only replica of db was in zone a, which lost power; its volume is on the lost node/],
    [
      'drained',
      /^a drain evicted both replicas of drained at once; no PodDisruptionBudget covers them; the replacement/,
    ],
    ['recreate', /^strategy Recreate stopped both replicas of recreate/],
    ['unprobed', /^a new pod of unprobed received traffic before it was ready: no readiness probe/],
    ['switched', /^a new pod of green received traffic before it was ready/],
    ['crashing', /^a container of the only replica of crashing exited/],
    [
      'front',
      /^front depends on db, which was down: the only replica of db was in zone a, which lost power$/,
    ],
  ])('explains the outage of %s', (name, cause) => {
    expect(outagesOf(name, 'full')).toEqual([expect.stringMatching(cause)]);
  });

  it('reports dead endpoints among live ones as partial outages', () => {
    expect([outagesOf('abrupt', 'full'), outagesOf('wide', 'full')]).toEqual([[], []]);
    expect(outagesOf('abrupt', 'partial')[0]).toMatch(
      /stopped before it was removed from the endpoints: no preStop delay$/,
    );
    expect(outagesOf('wide', 'partial').at(-1)).toMatch(/stayed in the endpoints .* agent-[12] lost power$/);
    expect(outagesOf('published', 'partial').at(-1)).toMatch(/the Service sets publishNotReadyAddresses$/);
  });

  it('tries one address of a headless Service', () => {
    expect(resultOf('headless')).toMatchObject({ lost: 0, outages: [{ extent: 'partial' }] });
  });

  it('gives the reason why a Service was not measured', () => {
    expect(resultOf('typo')).toMatchObject({
      status: 'never-answered',
      reason: 'no running pod matches its selector app=typo',
    });
    expect(resultOf('windows')).toMatchObject({
      status: 'never-answered',
      reason: expect.stringMatching(/node selector kubernetes.io\/os=windows, .* of DaemonSet windows$/),
    });
    expect(resultOf('external')).toMatchObject({ status: 'not-tested' });
  });

  it('fails the run at the start of an outage that exceeds the bound', () => {
    expect(report.violations).toMatchObject([
      { checker: 'longest-outage', objects: expect.arrayContaining(['Service default/front']) },
      { checker: 'service-answers' },
    ]);
  });
});

describe('the text of a cause', () => {
  const causeOf = async (fields, client = {}) => {
    const report = await run({
      objects: served('web'),
      workload: { service: [{ name: 'web', ...client }] },
      ...fields,
    });
    return report.services[0].outages[0].cause;
  };

  it('does not attribute an eviction on a cordoned node to a drain', async () => {
    const timeline = [
      { at: '6s', cordon: 'agents' },
      { at: '7s', evict: { pods: { app: 'web' } } },
    ];
    expect(await causeOf({ timeline })).toMatch(/^a client of the Eviction API evicted the only replica/);
  });

  it('names the deletion of a namespace', async () => {
    const objects = [
      object('v1', 'Namespace', 'shop'),
      ...served('web').map((one) => ({ ...one, metadata: { name: 'web', namespace: 'shop' } })),
    ];
    const timeline = [{ at: '7s', delete: { namespace: 'shop' } }];
    expect(await causeOf({ objects, timeline }, { namespace: 'shop' })).toMatch(
      /^namespace shop was deleted, and with it the only/,
    );
  });

  it('has the same memory figure as the first OOM kill in the chain', async () => {
    const memory = [{ use: '10Mi' }, { at: '7s', use: '300Mi' }, { at: '9s', use: '200Mi' }];
    const { violations, chain } = await run({
      objects: served('web', { resources: { limits: { memory: '100Mi' } } }),
      behaviours: [{ memory }],
      workload: { service: [{ name: 'web' }] },
      expect: { bounds: { 'longest-outage': '15s' } },
      duration: '25s',
    });
    expect(violations[0].message).toContain('it used 300Mi');
    expect(JSON.stringify(chain)).toContain('OOMKilled: 300Mi exceeds');
  });
});
