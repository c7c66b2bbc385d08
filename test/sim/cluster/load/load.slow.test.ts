import { describe, expect, it } from 'vitest';

import { deployment, object, run, served } from '../../scenario/application-objects.ts';

const limited = (cpu) => ({ resources: { limits: { cpu } } });
const spike = [{ 'per-second': 30 }, { at: '10s', 'per-second': 300 }, { at: '13s', 'per-second': 30 }];

const runLoad = (objects, behaviours, client, fields = {}) =>
  run({
    objects,
    behaviours,
    workload: { service: [{ name: 'web', ...client }] },
    expect: { bounds: { availability: '99%' } },
    duration: '25s',
    ...fields,
  });
const webWith = (serve, rest = {}) => ({ image: 'web', serve: { cpu: '10ms', ...serve }, ...rest });
const chainOf = ({ chain }) => chain.map(({ text }) => text).join('\n');

/** Returns the share of the requests from 20 s to 24 s that failed. */
function lateFailures({ services: [{ series }] }) {
  const late = (counts) =>
    counts.slice(20_000 / series.intervalMillis, 24_000 / series.intervalMillis).reduce((a, b) => a + b);
  return late(series.failures) / late(series.requests);
}

describe('a retry storm', () => {
  it.each([
    ['outlasts the spike', { queue: 1000 }, 3, 1],
    ['does not with a short queue', { queue: 20 }, 3, 0],
    ['does not if the server drops abandoned requests', { queue: 80, abandoned: 'drop' }, 3, 0],
    ['does not without retries', { queue: 400 }, 0, 0],
  ])('%s', async (_, serve, retries, failures) => {
    const report = await runLoad(served('web'), [webWith({ workers: 1, ...serve })], {
      rate: spike,
      retries,
    });
    expect(lateFailures(report)).toBe(failures);
  });
});

it('reports when the load began, if a step came before it', async () => {
  const timeline = [{ when: { 'pods-running': { count: 1 } }, 'kill-containers': { pods: { app: 'web' } } }];
  const behaviours = [webWith({}, { start: '5s' })];
  const { effects } = await runLoad(served('web'), behaviours, { rate: 5 }, { timeline });
  const { reason } = effects.find(({ kind }) => kind === 'workload');
  expect(reason).toMatch(/load of a `rate`, which came at [\d.]+ s, after `kill-/);
});

describe('CPU', () => {
  it('is throttled at the limit, which the chain names', async () => {
    const report = await runLoad(served('web', limited('200m')), [webWith({})], { rate: 30 });
    expect(report.violations[0].message).toContain('throttled at its CPU limit of 0.2');
    expect(chainOf(report)).toContain('Deployment default/web: CPU limit used up (capacity: 0.2)');
  });

  it.each([
    [undefined, 'failed'],
    ['1', 'passed'],
  ])('is shared by requests: %s', async (cpu, verdict) => {
    const objects = [
      ...served('web', { resources: { requests: { cpu } } }),
      deployment('batch', { resources: { requests: { cpu: '1' } } }),
    ];
    const report = await runLoad(
      objects,
      [webWith({}), { image: 'batch', cpu: [{ use: 0 }, { at: '10s', use: 8 }] }],
      { rate: 30 },
    );
    expect(report.verdict).toBe(verdict);
    expect(report.resources.find(({ subject }) => subject === 'Node agent-1').saturated[0].fromMillis).toBe(
      10_000,
    );
  });

  it('delays a start by the share that it lacks', async () => {
    const firstAnswer = async (cpu) => {
      const behaviours = [{ image: 'web', start: '2s', cpu: [{ use: 1 }, { after: '2s', use: 0 }] }];
      return (await runLoad(served('web', limited(cpu)), behaviours, {})).services[0].firstAnswerMillis;
    };
    expect((await firstAnswer('250m')) - (await firstAnswer('1'))).toBeCloseTo(6000, -2.5);
  });

  it('feeds an autoscaler', async () => {
    const autoscaler = object('autoscaling/v1', 'HorizontalPodAutoscaler', 'web', {
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
        maxReplicas: 9,
        targetCPUUtilizationPercentage: 50,
      },
    });
    const objects = [...served('web', { resources: { requests: { cpu: '500m' } } }), autoscaler];
    const fields = {
      duration: '2m',
      expect: { finally: [{ 'pods-running': { count: 3, labels: { app: 'web' } } }] },
    };
    expect((await runLoad(objects, [webWith({})], { rate: 62 }, fields)).violations).toEqual([]);
  });
});

describe('the queue', () => {
  it('of each pod gets random arrivals, because the proxy does not take turns', async () => {
    const objects = served('web', {}, { replicas: 4 });
    const { services } = await runLoad(objects, [webWith({ workers: 1 })], { rate: 280 });
    // M/D/1 at a utilization of 0.7 takes 21.7 ms. With round robin, it would be 12 ms.
    expect(services[0].latency.meanMillis).toBeCloseTo(21.7, -0.8);
  });

  it.each([
    [{ httpGet: { port: 80 } }, true],
    [{ tcpSocket: { port: 80 } }, false],
  ])('delays probes too (%#)', async (probe, isKilled) => {
    const objects = served('web', { livenessProbe: { ...probe, periodSeconds: 1 } });
    const report = await runLoad(objects, [webWith({ workers: 1 })], { rate: spike, retries: 3 });
    expect(JSON.stringify(report.chain).includes('iveness probe')).toBe(isKilled);
  });

  it.each([
    [{}, 'db did not respond in time'],
    [{ timeout: '5s' }, 'all its 4 workers were waiting for db'],
  ])('fills while workers wait for a dependency (%#)', async (policy, cause) => {
    const behaviours = [
      webWith({ workers: policy.timeout ? 4 : 100 }, { 'depends-on': [{ service: 'db', ...policy }] }),
      { image: 'db', serve: { wait: policy.timeout ? '500ms' : '2s' } },
    ];
    const report = await runLoad([...served('web'), ...served('db')], behaviours, { rate: 20 });
    expect(report.violations[0].message).toContain(cause);
  });

  it('receives the retries of a call', async () => {
    const busiest = async (retries) => {
      const behaviours = [
        webWith({}, { 'depends-on': [{ service: 'db', timeout: '100ms', retries }] }),
        { image: 'db', serve: { wait: '1s', workers: 1000 } },
      ];
      const { resources } = await runLoad([...served('web'), ...served('db')], behaviours, { rate: 50 });
      const { points } = resources.find(
        ({ subject, resource }) => subject.endsWith('/db') && resource === 'workers',
      );
      return points.slice(10, 25).reduce((sum, { use }) => sum + use, 0);
    };
    expect((await busiest(2)) / (await busiest(0))).toBeCloseTo(3, 0);
  });
});

it('the run waits for the result of a request that hangs', async () => {
  const timeline = [
    {
      at: '9s',
      patch: {
        deployment: 'web',
        merge: { spec: { template: { spec: { containers: [{ name: 'web', image: 'hung' }] } } } },
      },
    },
  ];
  const behaviours = [webWith({}), { image: 'hung', serve: { wait: '5m', workers: 1000 } }];
  const fields = { timeline, duration: '10s', expect: { bounds: { 'longest-outage': '10s' } } };
  const report = await runLoad(served('web'), behaviours, { timeout: '1m' }, fields);
  expect(report.violations).toMatchObject([{ checker: 'longest-outage' }]);
});

describe('the latency bound', () => {
  it.each([
    ['50ms', 'had a p99 latency of 1'],
    [{ p50: '200ms' }, undefined],
  ])('%j', async (latency, message) => {
    const report = await runLoad(
      served('web'),
      [webWith({ wait: '100ms' })],
      { rate: 10 },
      { expect: { bounds: { latency } } },
    );
    expect(report.violations.map((one) => one.message)).toEqual(
      message ? [expect.stringContaining(message)] : [],
    );
  });
});

describe('demand that is not simulated', () => {
  it.each([
    ['wanted more CPU than its limit', [{ image: 'web', cpu: 2 }], {}],
    ['reached no server whose requests cost anything', [], { rate: 5 }],
    ['changed before the application was up', [webWith({ cpu: '1us' }, { start: '11s' })], { rate: spike }],
  ])('is a gap: %s', async (gap, behaviours, client) => {
    const { untested } = await runLoad(served('web', limited('10m')), behaviours, client);
    expect(untested).toEqual([expect.stringContaining(gap)]);
  });
});
