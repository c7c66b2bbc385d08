import { describe, expect, it } from 'vitest';

import { service, workload } from '../../application/application-manifests.ts';
import { lean, runWeb } from '../../scenario/web-scenario.ts';

const lifecycle = { preStop: { sleep: { seconds: 3 } } };
const web = ({ container, ...options } = {}) =>
  workload('web', { replicas: 2, container: { lifecycle, ...container }, ...options });
const restart = (kind = 'deployment') => ({ at: '8s', rollout: { restart: { [kind]: 'web' } } });
const recreated = web({ spec: { strategy: { type: 'Recreate' } } });
const noLoss = { bounds: { 'lost-requests': 0 }, 'internal-rules': false };
const run = (objects, timeline, fields) => runWeb({ objects, timeline, expect: noLoss, ...fields });

describe('a failed request', () => {
  it.each([
    ['a rollout with Recreate', [recreated, service('web')], [restart()]],
    [
      'a slow link',
      [web({ container: { readinessProbe: undefined } }), service('web')],
      [{ at: '7s', network: { host: 'agent-1', latency: '1ms' } }, restart()],
    ],
    [
      'a drain',
      [web({ replicas: 1, container: { lifecycle: undefined } }), service('web')],
      [{ at: '8s', drain: { pods: { app: 'web' } } }],
    ],
    ['unready endpoints', [web(), service('web', { publishNotReadyAddresses: true })], [restart()]],
    [
      'unready addresses',
      [web(), service('web', { publishNotReadyAddresses: true, clusterIP: 'None' })],
      [restart()],
    ],
    [
      'a fault of another workload',
      [recreated, service('web'), workload('other')],
      [{ at: '7s', 'kill-containers': { pods: { app: 'other' } } }, restart()],
    ],
    [
      'a pod that declares no port',
      [web(), service('web')],
      [
        {
          at: '8s',
          apply: {
            apiVersion: 'v1',
            kind: 'Pod',
            metadata: { name: 'migrate', labels: { app: 'web' } },
            spec: { containers: [{ name: 'a', image: 'web' }] },
          },
        },
      ],
    ],
  ])('is lost after %s', async (_, objects, timeline) => {
    const { violations, services } = await run(objects, timeline);
    expect(violations).toMatchObject([{ checker: 'lost-requests' }]);
    expect(services[0].failures).toBeGreaterThan(7);
    expect(services[0].lost).toBe(services[0].failures);
  });

  const calls = [{ image: 'web', 'depends-on': [{ service: 'db', for: 'requests' }] }];
  it.each([
    ['a crash', [{ at: '8s', crash: { pods: { app: 'web' } } }], []],
    ['a reboot', [{ at: '8s', restart: { pods: { app: 'web' } } }], []],
    ['a killed container', [{ at: '8s', 'kill-containers': { pods: { app: 'web' } } }], []],
    ['a stated exit', [], [{ image: 'web', exit: { at: '8s', code: 1, times: 1 } }]],
    ['a stated liveness failure', [], [{ image: 'web', fail: { liveness: { at: '8s', for: '1s' } } }]],
    ['a killed dependency', [{ at: '8s', 'kill-containers': { pods: { app: 'db' } } }], calls],
  ])('is not lost after %s', async (_, timeline, behaviours) => {
    const objects = [web({ replicas: 1 }), service('web'), workload('db'), service('db')];
    const { violations, services } = await run(objects, timeline, { behaviours });
    expect(violations).toEqual([]);
    expect(services[0].failures).toBeGreaterThan(0);
  });

  it('is lost in a rollout after the application has recovered from a fault', async () => {
    const timeline = [
      { at: '8s', 'kill-containers': { pods: { app: 'web' } } },
      { ...restart(), at: '25s' },
    ];
    const [{ outages }] = (await run([recreated, service('web')], timeline)).services;
    expect(outages.map(({ lost, failures }) => lost / failures)).toEqual([0, 1]);
  });

  it('is lost in an OOM kill, although a behaviour has an exit', async () => {
    const limited = web({ replicas: 1, container: { resources: { limits: { memory: '100Mi' } } } });
    const memory = [{ use: '1Mi' }, { after: '15s', use: '1Gi' }];
    const behaviours = [{ image: 'web', exit: { at: '8s', code: 1, times: 1 }, memory }];
    const [{ outages }] = (await run([limited, service('web')], [], { behaviours })).services;
    expect(outages.slice(0, 2).map(({ lost, failures }) => lost / failures)).toEqual([0, 1]);
  });

  it('has the grace period as its cause if it was in flight', async () => {
    const { services } = await run(
      [web({ pod: { terminationGracePeriodSeconds: 4 } }), service('web')],
      [{ ...restart(), at: '15s' }],
      {
        behaviours: [{ image: 'web', stop: '60s', serve: { wait: '6s', workers: 200 } }],
        workload: { service: [{ name: 'web', rate: 3, timeout: '20s' }] },
      },
    );
    expect(new Set(services[0].outages.map(({ reason }) => reason))).toEqual(new Set(['request-in-flight']));
    expect(services[0].outages[0].cause).toContain('longer than its grace period of 4 s');
  });
});

describe('the callers of a node', () => {
  const local = service('web', { internalTrafficPolicy: 'Local' });
  const expected = { bounds: { 'longest-outage': '1s' }, 'internal-rules': false };
  const daemonSet = (spec) => web({ kind: 'DaemonSet', spec: { replicas: undefined, ...spec } });

  it('have an outage while their local pod is replaced, unless it surges', async () => {
    const { violations, services } = await run([daemonSet(), local], [restart('daemonset')], {
      expect: expected,
    });
    expect(violations).toMatchObject([{ checker: 'longest-outage' }]);
    expect(services[0].outages.map(({ node, reason }) => `${node} ${reason}`).toSorted()).toEqual([
      'agent-1 rollout',
      'agent-2 rollout',
    ]);
    const surging = daemonSet({ updateStrategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } });
    expect((await run([surging, local], [restart('daemonset')])).violations).toEqual([]);
  });

  it('fail without a local pod, unless `nodes` places them beside it', async () => {
    const objects = [web({ replicas: 1, pod: { nodeSelector: { pool: 'a' } } }), local];
    const fields = { cluster: { ...lean, agents: [{ labels: { pool: 'a' } }, {}] }, expect: expected };
    const { services } = await run(objects, [], fields);
    expect(services[0].outages).toMatchObject([{ node: 'agent-2', reason: 'traffic-policy', ongoing: true }]);
    const placed = await run(objects, [], {
      ...fields,
      workload: { service: [{ name: 'web', nodes: { pool: 'a' } }] },
    });
    expect(placed.services[0].failures).toBe(0);
  });

  it('have an outage while a cut separates them from the only pod', async () => {
    const objects = [
      web({ replicas: 1, pod: { nodeSelector: { 'kubernetes.io/hostname': 'agent-1' } } }),
      service('web'),
    ];
    const timeline = [
      { at: '8s', cut: ['agent-1', 'agent-2'] },
      { at: '12s', heal: 'all' },
    ];
    const { services } = await run(objects, timeline, { cluster: { ...lean, agents: 3 } });
    expect(services[0]).toMatchObject({ lost: 0, outages: [{ node: 'agent-2', extent: 'full' }] });
    expect(services[0].longestOutageMillis).toBeGreaterThan(3000);
  });
});

describe('a run waits', () => {
  it('for its clients before the first fault', async () => {
    const timeline = [{ at: '1s', 'kill-containers': { pods: { app: 'web' }, count: 1 } }];
    const report = await run([web(), service('web')], timeline, {
      behaviours: [{ image: 'web', start: '10s' }],
    });
    expect(report.untested).toBeUndefined();
    expect(report.notices).toContainEqual(expect.stringContaining('later than written'));
  });

  it('for the last pod of a slow rollout', async () => {
    const slow = web({ replicas: 3, spec: { minReadySeconds: 70 } });
    const report = await run([slow, service('web')], [{ ...restart(), at: '80s' }]);
    expect(report.untested).toBeUndefined();
    expect(report.simulatedMillis).toBeGreaterThan(290_000);
  });

  it('for a pod that is terminating', async () => {
    const container = { lifecycle: { preStop: { sleep: { seconds: 45 } } } };
    const set = web({
      kind: 'StatefulSet',
      replicas: 1,
      container,
      pod: { terminationGracePeriodSeconds: 60 },
    });
    const { violations } = await run([set, service('web')], [{ at: '8s', delete: { pod: 'web-0' } }]);
    expect(violations).toMatchObject([{ checker: 'lost-requests' }]);
  });

  it('for a stalled rollout, and is then incomplete', async () => {
    const containers = [{ name: 'web', image: 'web:2' }];
    const timeline = [
      { at: '8s', patch: { deployment: 'web', strategic: { spec: { template: { spec: { containers } } } } } },
    ];
    const report = await run([web(), service('web')], timeline, {
      behaviours: [{ image: 'web:2', fail: { pull: 'always' } }],
    });
    expect(report.gaps).toMatchObject([
      { id: 'the run ended before the end of the rollout of Deployment default/web' },
    ]);
    expect(report.differences).toBeUndefined();
  });

  it('for the scale-down that an autoscaler recommends', async () => {
    const target = { type: 'Utilization', averageUtilization: 70 };
    const autoscaler = {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'web' },
      spec: {
        maxReplicas: 4,
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
        metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }],
      },
    };
    const abrupt = web({ container: { lifecycle: undefined, resources: { requests: { cpu: 1 } } } });
    const { violations } = await run([abrupt, service('web'), autoscaler], [], {
      behaviours: [{ image: 'web', cpu: '10m' }],
    });
    expect(violations).toMatchObject([
      { checker: 'lost-requests', atMillis: expect.toSatisfy((millis) => millis > 290_000) },
    ]);
  });
});

it.each([
  [
    'back-off of Deployment default/web',
    { behaviours: [{ image: 'web', exit: { after: '8s', code: 1 } }] },
    '5m',
  ],
  ['longest-outage was not exercised', { workload: { service: [{ name: 'web', every: '5s' }] } }, '2s'],
])('has the gap %s if a longer outage could have been missed', async (id, fields, limit) => {
  const { gaps } = await run([web(), service('web')], [], {
    ...fields,
    expect: { ...noLoss, bounds: { 'longest-outage': limit } },
  });
  expect(gaps).toContainEqual(expect.objectContaining({ id: expect.stringContaining(id) }));
});
