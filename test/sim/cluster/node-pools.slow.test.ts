import { describe, expect, it } from 'vitest';

import { deployment, object, parse, run } from '../scenario/application-objects.ts';

const requests = (cpu) => ({ resources: { requests: { cpu } } });
const scale = (replicas, at = '6s', name = 'app') => ({ at, scale: { deployment: name, replicas } });
const running = (count) => ({ 'pods-running': { count, labels: { app: 'app' } } });
const app = deployment('app', requests('1500m'), { replicas: 0 });

const autoscaler = (...args) => deployment('cluster-autoscaler', { args });

const runPools = (pools, timeline, count, { objects = [app], duration = '10s', ...fields } = {}) =>
  run({
    cluster: {
      agents: 0,
      pools: pools.map((pool) => ({ name: 'user', min: 1, max: 9, boot: '20s', ...pool })),
    },
    objects,
    timeline,
    expect: { finally: [running(count)], within: '50s' },
    duration,
    ...fields,
  });
const summaries = ({ notices }) =>
  notices.filter((text) => text.startsWith('pool ')).map((text) => text.replace(/.*start, /, ''));
const chainOf = ({ chain }) => chain.map(({ text }) => text).join('\n');

describe('a pool grows', () => {
  it('by the nodes that the pending pods and the daemons need, once', async () => {
    const { spec } = deployment('agent', requests('1500m'));
    const daemons = object('apps/v1', 'DaemonSet', 'agent', { spec: { ...spec, replicas: undefined } });
    const [plain, crowded] = [
      await runPools([{}], [scale(6)], 6),
      await runPools([{}], [scale(4)], 4, { objects: [app, daemons] }),
    ];
    expect([plain.violations, crowded.violations]).toEqual([[], []]);
    expect([summaries(plain), summaries(crowded)]).toEqual([
      ['added 2 and removed 0'],
      ['added 3 and removed 0'],
    ]);
  });

  it('only if its nodes pass the filters, and after the earlier pools', async () => {
    const tainted = { name: 'gpu', min: 0, taints: [{ key: 'gpu', effect: 'NoSchedule' }] };
    const report = await runPools([tainted, { max: 2 }, { name: 'spare', min: 0 }], [scale(6)], 6);
    expect(summaries(report)).toEqual([
      'added 0 and removed 0',
      'added 1 and removed 0',
      'added 1 and removed 0',
    ]);
  });

  it.each([
    ['nodes used up (capacity: 2)', { max: 2 }, []],
    ['stock of machines used up', { stock: 1 }, []],
    ['stock of machines used up', {}, [{ at: '5s', pool: { name: 'user', stock: 0 } }]],
    ['pod addresses used up (capacity: 6)', { addresses: '10.0.0.0/29' }, []],
    ['pod addresses used up (capacity: 14)', { addresses: '10.0.0.0/28', 'addresses-per-node': 6 }, []],
    ['with a boot time of 300 s', { boot: '5m' }, []],
  ])('up to its limits (%#): %s', async (link, pool, steps) => {
    expect(chainOf(await runPools([pool], [...steps, scale(6)], 6))).toContain(link);
  });

  it('by the pool that wastes least, and a flag that could change the choice is a gap', async () => {
    const objects = [app, autoscaler('--v=4', '--expander=priority')];
    const pools = [{}, { name: 'small', min: 0, capacity: { cpu: 2 } }];
    const report = await runPools(pools, [scale(3)], 3, {
      objects,
      expect: { finally: [running(3)], within: '30s' },
    });
    expect(summaries(report)).toEqual(['added 0 and removed 0', 'added 1 and removed 0']);
    expect(report.untested[0]).toContain('the flag --expander of Deployment default/cluster-autoscaler');
  });

  it("by the flags of the input's autoscaler, and only while that runs", async () => {
    const objects = [app, deployment('cluster-autoscaler', { args: ['--nodes=1:2:user'] })];
    expect(chainOf(await runPools([{}], [scale(6)], 6, { objects }))).toContain(
      'nodes used up (capacity: 2)',
    );
    const stopped = await runPools([{}], [scale(0, '12s', 'cluster-autoscaler'), scale(4, '14s')], 4, {
      objects,
    });
    expect(chainOf(stopped)).toContain('the node autoscaler: has no running pod');
  });
});

describe('a pool replaces', () => {
  it.each([
    [[], 'added 1 and removed 1'],
    [[{ at: '335s', restart: 'user-1' }], 'added 0 and removed 0'],
  ])('a machine that stays down, unless a step restarts it (%#)', async (steps, summary) => {
    const timeline = [scale(4), { at: '12s', crash: 'user-1' }, ...steps];
    const expectations = { finally: [running(4), { cel: 'size(nodes) == 2' }], within: '7m' };
    const report = await runPools([{ min: 2, max: 2 }], timeline, 4, { expect: expectations });
    expect([report.violations, summaries(report)]).toEqual([[], [summary]]);
  });

  it('a machine that never registers with one of another pool', async () => {
    const objects = [app, autoscaler('--max-node-provision-time=15s')];
    const report = await runPools([{ boot: '1h' }, { name: 'spare', min: 0, boot: '5s' }], [scale(3)], 3, {
      objects,
    });
    expect([report.violations, summaries(report)]).toEqual([
      [],
      ['added 1 and removed 1', 'added 1 and removed 0'],
    ]);
  });
});

describe('a pool shrinks', () => {
  const spread = deployment('app', requests('500m'), { replicas: 3 });
  const caching = deployment(
    'app',
    {},
    {
      replicas: 3,
      volumes: [{ name: 'cache', emptyDir: {} }],
      topologySpreadConstraints: [
        {
          maxSkew: 1,
          topologyKey: 'kubernetes.io/hostname',
          whenUnsatisfiable: 'ScheduleAnyway',
          labelSelector: { matchLabels: { app: 'app' } },
        },
      ],
    },
  );
  const nodePool = object('karpenter.sh/v1', 'NodePool', 'default', {
    spec: { disruption: { consolidateAfter: '0s' } },
  });
  const budget = object('policy/v1', 'PodDisruptionBudget', 'app', {
    spec: { maxUnavailable: 0, selector: { matchLabels: { app: 'app' } } },
  });

  it.each([
    ['to its minimum, and the pods move', [spread], 2],
    ['not below the threshold of a flag', [spread, autoscaler('--scale-down-utilization-threshold=0.01')], 0],
    ['not with local storage', [caching], 0],
    ['with local storage, by the NodePool of Karpenter', [caching, nodePool], 2],
    ['not against a budget', [spread, budget], 0],
    [
      'not if the pods would not fit',
      [deployment('app', { ports: [{ containerPort: 80, hostPort: 80 }] }, { replicas: 3 })],
      0,
    ],
  ])('%s', async (_, objects, removed) => {
    const report = await runPools([{ count: 3, idle: '20s' }], [], 3, { objects, duration: '2m' });
    expect(report.violations).toEqual([]);
    expect(summaries(report)).toEqual([`added 0 and removed ${removed}`]);
  });
});

it.each([
  ['min <= count <= max', { pools: [{ name: 'a', min: 3, max: 2 }] }],
  ['too few addresses', { pools: [{ name: 'a', min: 3, max: 3, addresses: '10.0.0.0/30' }] }],
  ['not in cluster.pools', {}, [{ at: '1s', pool: { name: 'a', max: 1 } }]],
])('rejects a pool: %s', (error, cluster, timeline = undefined) => {
  expect(parse({ cluster, timeline }).error[0]).toContain(error);
});
