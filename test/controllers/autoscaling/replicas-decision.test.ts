import { describe, expect, it } from 'vitest';

import type { Pod } from '../../../src/api/types/pod.ts';
import {
  replicasForPods,
  replicasForAverageValue,
  replicasForValue,
  type PodsTarget,
  type Sample,
} from '../../../src/controllers/autoscaling/replicas-decision.ts';
import { pod } from '../builders.ts';

const nowMillis = Date.parse('2026-12-01T12:00:00Z');
const ago = (seconds: number): string => new Date(nowMillis - seconds * 1000).toISOString();

/** A pod's usage, or a keyword for a pod whose sample is missing or must be ignored. */
type PodUsage = number | 'missing' | 'pending' | 'starting' | 'terminating' | 'failed';

function scenarioOf(uses: readonly PodUsage[], isCpu: boolean) {
  const pods: Pod[] = [];
  const samples = new Map<string, Sample>();
  for (const [index, use] of uses.entries()) {
    const name = `p${index}`;
    const isStarting = use === 'starting';
    const base = pod(name, {
      phase: use === 'pending' ? 'Pending' : use === 'failed' ? 'Failed' : 'Running',
      ready: !isStarting,
      readySince: ago(isStarting ? 5 : 1800),
      ...(use === 'terminating' && { metadata: { deletionTimestamp: ago(1) } }),
    });
    pods.push({ ...base, status: { ...base.status, startTime: ago(isStarting ? 10 : 3600) } });
    if (use === 'missing' || use === 'pending') continue;
    const value = typeof use === 'number' ? use : 1000;
    samples.set(name, { value, atMillis: nowMillis - 5000, windowMillis: 30_000 });
  }
  return { pods, metric: { samples, isCpu } };
}

const tolerances = { up: 0.1, down: 0.1 };
const requests = new Map(Array.from({ length: 10 }, (_, index) => [`p${index}`, 1000]));
const half: PodsTarget = { averageUtilization: 50, requests };

describe('replica proposals from pod usage', () => {
  it.each<readonly [string, readonly PodUsage[], number]>([
    ['scale up, rounding up', [600, 700, 800], 5],
    ['scale down below the target', [100, 200, 300], 2],
    ['keep the count within 10% of the target', [540, 550, 530], 3],
    ['scale up just outside the tolerance', [570, 560, 560], 4],
    ['scale up, counting a pod without metrics as idle', [1000, 1000, 'missing'], 4],
    ['keep the count if an idle pod without metrics would reverse a scale-up', [600, 600, 'missing'], 3],
    ['keep the count if a busy pod without metrics would reverse a scale-down', [200, 200, 'missing'], 3],
    ['scale down, counting a pod without metrics as fully used', [100, 100, 100, 100, 'missing'], 3],
    ['scale up, counting a starting pod as idle', [1000, 1000, 'starting'], 4],
    ['scale up, counting a pending pod as idle', [1000, 1000, 1000, 'pending'], 6],
    ['scale down, ignoring starting pods', [100, 100, 'starting'], 1],
    ['scale up, ignoring terminating and failed pods', [1000, 1000, 'terminating', 'failed'], 4],
  ])('%s: %j', (_what, uses, replicas) => {
    const { pods, metric } = scenarioOf(uses, true);
    const state = { currentReplicas: pods.length, pods, tolerances, nowMillis };
    expect(replicasForPods({ ...metric, target: half }, state)).toMatchObject({ replicas });
  });

  it('use the samples of starting pods for metrics other than CPU', () => {
    const { pods, metric } = scenarioOf([1000, 'starting'], false);
    const state = { currentReplicas: 2, pods, tolerances, nowMillis };
    expect(replicasForPods({ ...metric, target: { averageValue: 500 } }, state)).toEqual({
      replicas: 4,
      averageValue: 1000,
    });
  });

  it.each<readonly [readonly PodUsage[], RegExp]>([
    [[], /^no pods/],
    [['missing', 'pending'], /^did not receive metrics/],
  ])('return an error for %j', (uses, message) => {
    const { pods, metric } = scenarioOf(uses, true);
    const state = { currentReplicas: 2, pods, tolerances, nowMillis };
    expect(replicasForPods({ ...metric, target: half }, state)).toMatch(message);
  });
});

it('a total value scales by ready pods, and an average value by the per-pod target', () => {
  const { pods } = scenarioOf([0, 0, 'starting'], false);
  const state = { currentReplicas: 3, pods, tolerances, nowMillis };
  expect(replicasForValue(30_000, 10_000, state)).toBe(6);
  expect(replicasForValue(30_000, 10_000, { ...state, pods: [] })).toContain('no pods');
  expect(replicasForValue(10_500, 10_000, state)).toBe(3);
  expect(replicasForValue(30_000, 10_000, { ...state, currentReplicas: 0 })).toBe(3);
  expect(replicasForAverageValue(70_000, 10_000, state)).toBe(7);
  expect(replicasForAverageValue(31_000, 10_000, state)).toBe(3);
});
