import { describe, expect, it } from 'vitest';

import { readFlags } from '../../../sim/cluster/pools/autoscaler-flags.ts';
import { readKarpenterPool } from '../../../sim/cluster/pools/karpenter-pool.ts';
import { isPinned } from '../../../sim/cluster/pools/pod-rules.ts';
import { clusterAutoscalerDefaults, karpenterDefaults } from '../../../sim/cluster/pools/settings.ts';

const flagsOf = (...command) =>
  readFlags({ spec: { containers: [{ name: 'cluster-autoscaler', command }] } }, 'it', ['user']);

describe("an autoscaler's flags", () => {
  it('are read in each spelling', () => {
    const { settings, sizes, unread } = flagsOf(
      'sh',
      '-ec',
      'run -v=4 --nodes 1:5:user --ignore-daemonsets-utilization --scale-down-delay-after-add "30m" --expendable-pods-priority-cutoff -5 --max-graceful-termination-sec=60',
    );
    expect(settings).toEqual({
      ignoresDaemons: true,
      afterAddMillis: 1_800_000,
      priorityMin: -5,
      graceMillisMax: 60_000,
    });
    expect([[...sizes], unread]).toEqual([[['user', { min: 1, max: 5 }]], []]);
  });

  it.each([
    ['--cloud-provider=aws', undefined],
    ['--expander=least-waste', undefined],
    ['--expander=priority', ['choice']],
    ['--balance-similar-node-groups', ['choice']],
    ['--scale-down-unneeded-time=$(IDLE)', ['removal']],
    ['--cores-total=0:8', ['growth', 'removal']],
    ['--nodes=1:5:other', ['growth', 'removal']],
  ])('make %s a gap for the decisions %j', (flag, decisions) => {
    expect(flagsOf(flag).unread[0]?.decisions).toEqual(decisions);
  });
});

describe('a NodePool of Karpenter', () => {
  const node = { metadata: { labels: { team: 'a' } }, spec: {}, status: { capacity: { cpu: '4' } } };
  const read = (spec) => readKarpenterPool({ metadata: { name: 'main' }, spec }, { node, size: 12 });

  it('sets the limits and the consolidation of its pool', () => {
    const budgets = [{ nodes: '20%' }, { nodes: '0', reasons: ['Underutilized'] }];
    expect(
      read({
        limits: { cpu: 18 },
        disruption: { consolidationPolicy: 'WhenEmpty', consolidateAfter: '1m', budgets },
        template: { metadata: { labels: { team: 'a' } }, spec: { requirements: [], expireAfter: '720h' } },
      }),
    ).toEqual({
      settings: {
        sizeMax: 4,
        removesOnlyEmptyNodes: true,
        statedIdleMillis: 75_000,
        emptyRemovalsMax: 3,
        drainsMax: 0,
      },
      unread: [],
    });
  });

  it.each([
    ['replicas', { replicas: 3 }],
    ['limits', { limits: { cpu: 'many' } }],
    ['disruption.budgets', { disruption: { budgets: [{ nodes: '0', schedule: '@daily', duration: '1h' }] } }],
    ['template.spec.expireAfter', { template: { spec: { expireAfter: '5m' } } }],
    ['template.spec.taints', { template: { spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } } }],
  ])('has a gap for %s', (path, spec) => {
    expect(read(spec).unread.map(({ gap }) => gap.text)).toEqual([
      expect.stringContaining(`spec.${path} of NodePool main`),
    ]);
  });
});

describe('a pod with local storage', () => {
  const safe = { 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes': 'logs,data' };
  const flagged = {
    ...clusterAutoscalerDefaults,
    ...flagsOf('--skip-nodes-with-local-storage=false').settings,
  };

  it.each([
    [{ emptyDir: {} }, {}, clusterAutoscalerDefaults, true],
    [{ hostPath: { path: '/a' } }, {}, clusterAutoscalerDefaults, true],
    [{ emptyDir: { medium: 'Memory' } }, {}, clusterAutoscalerDefaults, false],
    [{ emptyDir: {} }, safe, clusterAutoscalerDefaults, false],
    [{ emptyDir: {} }, {}, flagged, false],
    [{ emptyDir: {} }, {}, karpenterDefaults, false],
    [{ emptyDir: {} }, { 'karpenter.sh/do-not-disrupt': 'true' }, karpenterDefaults, true],
  ])('keeps its node only by the rules of its autoscaler (%#)', (volume, annotations, settings, isKept) => {
    const ownerReferences = [{ kind: 'ReplicaSet', controller: true }];
    const pod = {
      metadata: { annotations, ownerReferences },
      spec: { volumes: [{ name: 'data', ...volume }] },
    };
    expect(isPinned(pod, settings, { list: () => [] }, 0)).toBe(isKept);
  });
});
