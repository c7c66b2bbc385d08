import { describe, expect, it } from 'vitest';

import { object, parse, run, served } from '../../scenario/application-objects.ts';

const restart = { at: '8s', rollout: { restart: { deployment: 'web' } } };
const client = { workload: { service: [{ name: 'web' }] }, duration: '25s' };
const recreated = (container, pod) => {
  const [deployment, service] = served('web', container, pod);
  return [{ ...deployment, spec: { ...deployment.spec, strategy: { type: 'Recreate' } } }, service];
};
const longestOutageOf = ({ services, violations }) => {
  expect(violations).toEqual([]);
  return services[0].longestOutageMillis;
};

describe('a moved tag', () => {
  const push = (from, at = '7s') => ({ at, 'push-image': { image: 'web:latest', from } });
  const behaviours = [
    { image: 'web:broken', exit: { code: 3 } },
    { image: '*', start: '0s' },
  ];
  const runWith = (container, timeline) =>
    run({ ...client, behaviours, objects: recreated({ image: 'web:latest', ...container }), timeline });

  it('breaks the containers that pull it, but not those that are running', async () => {
    const report = await runWith({}, [push('web:broken', '6s'), restart]);
    expect(report.services[0].outages).toMatchObject([{ cause: expect.stringContaining('code 3') }]);
    expect(longestOutageOf(report)).toBeGreaterThan(15_000);
    expect(report.untested).toBeUndefined();
  });

  it.each([[{ imagePullPolicy: 'IfNotPresent' }], [{ image: `web:latest@sha256:${'a'.repeat(64)}` }]])(
    'does not reach %j',
    async (container) => {
      const report = await runWith(container, [push('web:broken'), restart]);
      expect(longestOutageOf(report)).toBeLessThan(2000);
      expect(report.untested).toContainEqual(expect.stringContaining('no container that it matches'));
    },
  );

  it.each([
    ['Always', false],
    ['IfNotPresent', true],
  ])('is repaired by another push only if the node pulls again: %s', async (imagePullPolicy, staysDown) => {
    const objects = recreated({ image: 'web:latest', imagePullPolicy }, { nodeSelector: { pool: 'a' } });
    const cluster = { agents: [{ labels: { pool: 'a' } }, { labels: { pool: 'b' } }] };
    const toPool = { spec: { template: { spec: { nodeSelector: { pool: 'b' } } } } };
    const timeline = [
      push('web:broken'),
      { at: '8s', patch: { deployment: 'web', merge: toPool } },
      push('web:fixed', '10s'),
    ];
    const report = await run({ ...client, cluster, behaviours, objects, timeline });
    expect(longestOutageOf(report)).toBeGreaterThan(9000);
    expect(longestOutageOf(report) > 15_000).toBe(staysDown);
  });

  it('does not make the checker of convergence wait for a recovery', async () => {
    const objects = served('web', { image: 'web:latest' });
    const report = await run({ behaviours, objects, timeline: [push('web:broken'), restart] });
    expect(report.checkers['cluster-converges']).toBe('held');
    // Waiting for further restarts takes 40 s more.
    expect(report.simulatedMillis).toBeLessThan(100_000);
  });

  it('is rejected if no container has such an image', () => {
    expect(parse({ objects: served('db'), timeline: [push('web:2')] }).error[0]).toContain(
      'no container uses the repository of web',
    );
  });
});

describe('a behaviour with `setting`', () => {
  const objects = [
    object('v1', 'ConfigMap', 'web', { data: { MODE: 'safe' } }),
    ...recreated({ envFrom: [{ configMapRef: { name: 'web' } }] }),
  ];
  const behaviours = [{ setting: 'MODE=wild', exit: { code: 3 } }, { start: '100ms' }];
  const set = (at, MODE) => ({ at, patch: { configmap: 'web', merge: { data: { MODE } } } });

  it.each([
    ['is latent until a restart', [set('7s', 'wild')], 0, 0, 1],
    ['applies after a restart', [set('7s', 'wild'), restart], 15_000, Infinity, 0],
    ['ends at the start after a revert', [set('7s', 'wild'), restart, set('10s', 'safe')], 9000, 13_000, 0],
  ])('%s', async (_, timeline, min, max, gaps) => {
    const report = await run({ ...client, objects, behaviours, timeline });
    expect(longestOutageOf(report)).toBeGreaterThanOrEqual(min);
    expect(longestOutageOf(report)).toBeLessThanOrEqual(max);
    expect(report.untested ?? []).toHaveLength(gaps);
  });
});
