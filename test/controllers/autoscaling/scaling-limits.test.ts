import { describe, expect, it } from 'vitest';

import type { HorizontalPodAutoscaler } from '../../../src/api/types/autoscaling.ts';
import {
  limitReplicas,
  limitsOf,
  updateHistory,
  type ScalingHistory,
} from '../../../src/controllers/autoscaling/scaling-limits.ts';
import { meta } from '../builders.ts';

type Behavior = NonNullable<HorizontalPodAutoscaler['spec']['behavior']>;

function autoscaler(behavior?: Behavior): HorizontalPodAutoscaler {
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: meta('web'),
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      maxReplicas: 100,
      ...(behavior && { behavior }),
    },
  };
}

/** Returns the replica counts that follow from the given recommendations, evaluated every 15 seconds. */
function replicasOver(
  current: number,
  recommendations: readonly number[],
  behavior?: Behavior,
  max = 100,
): readonly number[] {
  const limits = limitsOf(autoscaler(behavior));
  let history: ScalingHistory = { recommendations: [{ replicas: current, atMillis: 0 }], changes: [] };
  return recommendations.map((desired, index) => {
    const nowMillis = index * 15_000;
    const { replicas } = limitReplicas(limits, history, { current, desired, min: 1, max, nowMillis });
    history = updateHistory(limits, history, { current, desired, replicas, nowMillis });
    current = replicas;
    return replicas;
  });
}

describe('an autoscaler', () => {
  it('at most doubles or adds four pods every 15 seconds, up to its maximum', () => {
    expect(replicasOver(1, [50, 50, 50, 50, 50], {})).toEqual([5, 10, 20, 40, 50]);
    expect(replicasOver(10, [50, 50], {}, 15)).toEqual([15, 15]);
  });

  it('without a behavior, goes to 4 or doubles, towards the highest recent recommendation', () => {
    expect(replicasOver(1, [20, 2, 2, 2, 2])).toEqual([4, 8, 16, 20, 20]);
  });

  it('scales down only after five minutes without a higher recommendation', () => {
    const recommendations = [2, 2, 8, ...Array.from({ length: 20 }, () => 2)];
    const replicas = replicasOver(10, recommendations);
    expect(replicas.slice(0, 20)).toEqual(Array.from({ length: 20 }, () => 10));
    // It first drops to the highest recommendation in the window, and then further.
    expect(replicas.slice(20)).toEqual([8, 8, 2]);
  });

  it('applies its policies per period, with selectPolicy Max, Min or Disabled', () => {
    const window = { stabilizationWindowSeconds: 0 };
    const slow = { type: 'Pods', value: 2, periodSeconds: 60 } as const;
    const tenth = { type: 'Percent', value: 10, periodSeconds: 60 } as const;
    const low = Array.from({ length: 9 }, () => 1);
    expect(replicasOver(20, low, { scaleDown: { ...window, policies: [slow] } })).toEqual([
      18, 18, 18, 18, 16, 16, 16, 16, 14,
    ]);
    const conservative = { ...window, policies: [slow, tenth], selectPolicy: 'Min' } as const;
    expect(replicasOver(10, [1], { scaleDown: conservative })).toEqual([9]);
    expect(replicasOver(10, [1], { scaleDown: { ...conservative, selectPolicy: 'Max' } })).toEqual([8]);
    expect(replicasOver(10, [1, 1], { scaleDown: { ...conservative, selectPolicy: 'Disabled' } })).toEqual([
      10, 10,
    ]);
    expect(replicasOver(10, [30], { scaleUp: { selectPolicy: 'Disabled' } })).toEqual([10]);
  });

  it('scales up to the lowest recommendation in the stabilization window', () => {
    const scaleUp = { stabilizationWindowSeconds: 30 };
    expect(replicasOver(4, [8, 6, 8, 8], { scaleUp })).toEqual([4, 4, 6, 8]);
  });

  it('reports which limit applied', () => {
    const limits = limitsOf(autoscaler());
    const history: ScalingHistory = { recommendations: [{ replicas: 9, atMillis: 0 }], changes: [] };
    const at = { current: 9, min: 1, max: 12, nowMillis: 1000 };
    const reasons = (desired: number): readonly unknown[] => {
      const { stabilized, limited } = limitReplicas(limits, history, { ...at, desired });
      return [stabilized.reason, limited.reason, limited.isLimited];
    };
    expect(reasons(9)).toEqual(['ReadyForNewScale', 'DesiredWithinRange', false]);
    expect(reasons(3)).toEqual(['ScaleDownStabilized', 'DesiredWithinRange', false]);
    expect(reasons(20)).toEqual(['ReadyForNewScale', 'TooManyReplicas', true]);
  });
});
