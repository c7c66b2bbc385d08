import { describe, expect, it } from 'vitest';

import { database, hostname, node, plan, pods, workload, zone } from './clusters.ts';

/** Only its price speaks against the node `a0`. */
const cheapest = async (objects, options = {}, special = {}) => {
  const { row, warned } = await plan([node('a0', special), node('a1'), node('a2'), ...objects], {
    cheapest: true,
    survive: 'none',
    seeds: [1],
    prices: { a0: 5, '*': 1 },
    ...options,
  });
  expect(row.cheapest.obstacles).toEqual([]);
  return { ...row.cheapest, row, warned, left: row.nodes.map(({ name }) => name) };
};
const web = pods('web', 1, ['a1']);
const large = { status: { allocatable: { cpu: '16', memory: '16Gi', pods: '110' } } };
const jobSpec = (cpu, spec) => ({ template: workload('Job', 'report', cpu, 1, spec).spec.template });
const cronJob = (cpu, spec) => ({
  kind: 'CronJob',
  metadata: { name: 'report' },
  spec: { schedule: '@daily', jobTemplate: { spec: jobSpec(cpu, spec) } },
});
const claims = { resourceClaims: [{ name: 'gpu', resourceClaimTemplateName: 'gpu' }] };
const withClaim = { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] };

describe('what a plan does not know', () => {
  it('is absent from a plain cluster', async () => {
    const { left, unknown } = await cheapest([web, pods('app', 1, ['a0']), cronJob(1)]);
    expect([left, unknown]).toEqual([['a1'], []]);
  });

  it.each([
    ['spec.resourceClaims', { spec: claims }],
    ['spec.ofNextYear', { spec: { ofNextYear: true } }],
    ['spec.volumes.hostPath', { spec: { volumes: [{ name: 'data', hostPath: { path: '/data' } }] } }],
    ['the dump lacks its claims', { spec: withClaim }],
    ['a Database creates', { kind: 'Database' }],
  ])('keeps a node because of %s, and has a price', async (reason, options) => {
    const { left, keptNodes, rulePrices, unknown } = await cheapest([web, pods('app', 1, ['a0'], options)]);
    expect(left).toEqual(['a0']);
    expect(keptNodes).toEqual([{ node: 'a0', reason: expect.stringContaining(reason) }]);
    expect(unknown).toEqual([expect.stringContaining('default/app')]);
    expect(rulePrices.map(({ cost }) => cost)).toEqual([1]);
  });

  it.each([
    ['driver.longhorn.io', [], ['a0', 'a1', 'a2']],
    ['driver.longhorn.io', ['spec.csi.driver=driver.longhorn.io'], ['a1']],
    ['ebs.csi.aws.com', [], ['a1']],
    ['replicas.example.com', [], ['a0', 'a1', 'a2']],
    ['replicas.example.com', ['spec.csi.driver'], ['a1']],
  ])(
    'keeps the nodes that may store replicas of a volume of %s, with the vouches %j',
    async (driver, vouch, left) => {
      const volume = {
        kind: 'PersistentVolume',
        metadata: { name: 'disk' },
        spec: { claimRef: { name: 'data' }, csi: { driver, volumeHandle: 'disk' } },
      };
      const managers = pods('longhorn-manager', 0.1, ['a0', 'a1', 'a2'], { kind: 'DaemonSet' });
      expect((await cheapest([web, volume, managers], { vouch })).left).toEqual(left);
    },
  );

  it('keeps every node that a pod which does not run yet may need', async () => {
    const spec = { ...claims, nodeSelector: { [hostname]: 'a0' } };
    expect((await cheapest([web, cronJob(1, spec)])).left).toEqual(['a0']);
    expect((await cheapest([web, cronJob(1, claims)])).left).toHaveLength(3);
  });
});

describe('a vouch', () => {
  const mounting = (...paths) => ({
    spec: { volumes: paths.map((path, i) => ({ name: `v${i}`, hostPath: { path } })) },
  });
  const operated = pods('db', 1, ['a0'], { kind: 'Database', ...mounting('/run/agent', '/data') });

  it.each([
    [['Database', 'spec.volumes.hostPath'], 'a1'],
    [['database', 'spec.volumes.hostPath=/run/agent', 'spec.volumes.hostPath=/data'], 'a1'],
    [['Database/default/db'], 'a1'],
    [['Database default/db'], 'a1'],
    [['default/db'], 'a1'],
    [['Database'], 'a0'],
    [['spec.volumes.hostPath'], 'a0'],
    [['Database', 'spec.volumes.hostPath=/run/agent'], 'a0'],
  ])('for %j leaves %s, and the bound ignores the doubts', async (vouch, expected) => {
    const { left, lowerBound, warned } = await cheapest([web, operated], { vouch });
    expect([left, lowerBound]).toEqual([[expected], 1]);
    expect(warned).not.toContain('matches no');
    expect(/may restrict its nodes/.test(warned)).toBe(expected === 'a0');
  });

  it('is listed for every doubt at once, also of nodes and of pods that do not run yet', async () => {
    const objects = [
      web,
      operated,
      cronJob(1, claims),
      pods('app', 1, ['a0'], { spec: { ...withClaim, schedulerName: 'other' } }),
    ];
    const { doubts, rulePrices } = await cheapest(objects, {}, { spec: { ofNextYear: true } });
    const vouch = doubts.map((each) => each.vouch);
    expect(vouch.toSorted()).toEqual([
      'Database',
      'ReplicaSet/default/app',
      'spec.ofNextYear',
      'spec.resourceClaims',
      'spec.schedulerName=other',
      'spec.volumes.hostPath=/data',
      'spec.volumes.hostPath=/run/agent',
    ]);
    const settled = await cheapest(objects, { vouch }, { spec: { ofNextYear: true } });
    expect([settled.doubts, settled.left, rulePrices.map(({ cost }) => cost)]).toEqual([[], ['a1'], [1]]);
  });

  it('lifts no other rule, which the bound keeps too', async () => {
    const db = database(1, 'a0', hostname, 'a0');
    const { left, lowerBound, warned } = await cheapest([web, db, operated], {
      vouch: ['Database/default/db', 'Pod'],
    });
    expect([left, lowerBound]).toEqual([['a0'], 5]);
    expect(warned).toContain('--vouch "Pod" matches no field, kind or workload in doubt');
  });

  it('lets a policy move the pods', async () => {
    const objects = [node('a0'), node('a1'), pods('db', 1, ['a0', 'a1'], { kind: 'Database' })];
    const nodesWith = async (vouch) =>
      (await plan(objects, { policies: ['most-allocated'], vouch })).most.nodes;
    expect([await nodesWith([]), await nodesWith(['Database'])]).toEqual([2, 1]);
  });
});

describe('the pods that controllers create next', () => {
  const finished = {
    kind: 'Job',
    metadata: { name: 'report-1', ownerReferences: [{ kind: 'CronJob', name: 'report', controller: true }] },
    spec: jobSpec(8),
    status: { conditions: [{ type: 'Complete', status: 'True' }] },
  };

  it.each([
    ['a CronJob', [cronJob(8)]],
    ['the last Job of a CronJob', [finished]],
    [
      'a namespace that selects it',
      [
        cronJob(1),
        {
          kind: 'Namespace',
          metadata: {
            name: 'default',
            annotations: { 'scheduler.alpha.kubernetes.io/node-selector': `${hostname}=a0` },
          },
        },
      ],
    ],
    ['a Deployment without replicas', [workload('Deployment', 'app', 8, 0)]],
    ['a CronJob that waits for room', [cronJob(14), pods('app', 3, ['a0'])]],
    ['a pod that was resized', [workload('ReplicaSet', 'app', 8, 1), pods('app', 0.1, ['a0'])]],
  ])('keep the only node for %s', async (_, objects) => {
    expect((await cheapest([web, ...objects], {}, large)).left).toContain('a0');
  });

  it('need no node if they fit none today', async () => {
    const { left, existing } = await cheapest([web, cronJob(32)], {}, large);
    expect([left, existing.map(({ kind }) => kind)]).toEqual([['a1'], ['template']]);
  });

  it('keep the zone of a claim that is scaled down', async () => {
    const [claim, volume] = database(1, 'a0', zone, 'z');
    const set = workload('StatefulSet', 'db', 1, 0);
    set.spec.volumeClaimTemplates = [{ metadata: { name: 'data' } }];
    const objects = [web, set, volume, { ...claim, metadata: { name: 'data-db-0' } }];
    expect((await cheapest(objects, {}, { labels: { [zone]: 'z' } })).left).toEqual(['a0']);
  });

  it('have the host ports that only a pod gets by default', async () => {
    const container = (port) => ({ name: 'main', image: 'app', ports: [{ containerPort: 80, ...port }] });
    const specOf = (port) => ({ hostNetwork: true, containers: [container(port)] });
    const running = pods('app', 1, ['a0', 'a1'], { spec: specOf({ hostPort: 80 }) });
    expect((await cheapest([workload('ReplicaSet', 'app', 1, 2, specOf({})), running])).left).toHaveLength(2);
  });

  const namespace = { name: 'default', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } };
  const lastTry = {
    kind: 'Job',
    metadata: { name: 'app' },
    spec: { ...jobSpec(1), backoffLimit: 2 },
    status: { failed: 2 },
  };
  it.each([
    ['violates Pod Security', { kind: 'Namespace', metadata: namespace }, { spec: { hostPID: true } }],
    [
      'gold does not exist',
      { kind: 'PriorityClass', metadata: { name: 'other' }, value: 1 },
      { spec: { priorityClassName: 'gold', priority: 5 } },
    ],
    ['its Job would fail', lastTry, { kind: 'Job' }],
    [
      'Job would fail',
      {
        ...lastTry,
        spec: {
          ...jobSpec(1),
          podFailurePolicy: {
            rules: [{ action: 'FailJob', onExitCodes: { operator: 'NotIn', values: [75] } }],
          },
        },
      },
      { kind: 'Job' },
    ],
  ])('do not come if: %s', async (reason, object, options) => {
    const { keptNodes } = await cheapest([web, object, pods('app', 1, ['a0'], options)]);
    expect(keptNodes).toEqual([{ node: 'a0', reason: expect.stringContaining(reason) }]);
  });

  it('lack a toleration that only the present pod has', async () => {
    const tolerations = [{ key: 'spot', operator: 'Exists' }];
    const spot = node('a3', { spec: { taints: [{ key: 'spot', effect: 'NoSchedule' }] } });
    const objects = [
      spot,
      workload('ReplicaSet', 'app', 1, 1),
      pods('app', 1, ['a0'], { spec: { tolerations } }),
    ];
    expect((await cheapest(objects, { prices: { a3: 0.1, a0: 5, '*': 1 } })).left).toEqual(['a1']);
  });
});

describe('where a pod can start', () => {
  it('is beside the data of a local volume, even without a pod', async () => {
    const { keptNodes } = await cheapest([web, database(1, 'a0', hostname, 'a0').slice(0, 2)]);
    expect(keptNodes).toEqual([{ node: 'a0', reason: 'it has the data of PersistentVolume disk' }]);
  });

  it('needs the node that serves its volume', async () => {
    const spec = { volumes: [{ name: 'data', nfs: { server: '10.0.0.1', path: '/' } }] };
    const status = { addresses: [{ type: 'InternalIP', address: '10.0.0.1' }] };
    expect((await cheapest([pods('app', 1, ['a1'], { spec })], {}, { status })).left).toEqual(['a0']);
  });

  it('is where an address is free', async () => {
    const options = { prices: { a0: 0.5, '*': 1 } };
    const objects = [pods('app', 0.1, ['a0', 'a1', 'a1', 'a1', 'a1', 'a2'])];
    expect((await cheapest(objects, options, { spec: { podCIDR: '10.0.0.0/29' } })).left).toEqual(['a1']);
  });

  it('is beside the other users of its ReadWriteOnce volume', async () => {
    const db = database(1, 'a0', zone, 'a');
    expect((await cheapest([web, db])).left).toEqual(['a1']);
    expect((await cheapest([web, db, pods('backup', 1, ['a0'], { spec: withClaim })])).left).toEqual(['a0']);
  });

  it('is where its CSI driver runs', async () => {
    const csiNode = (name, drivers) => ({ kind: 'CSINode', metadata: { name }, spec: { drivers } });
    const drivers = [csiNode('a0', [{ name: 'vault', nodeID: 'a0' }]), csiNode('a1', []), csiNode('a2', [])];
    const spec = { volumes: [{ name: 'keys', csi: { driver: 'vault' } }] };
    expect((await cheapest([drivers, pods('app', 1, ['a0'], { spec })])).left).toEqual(['a0']);
  });

  const arm = { labels: { 'kubernetes.io/arch': 'arm64' } };
  it.each([
    ['stays on Windows', { labels: { 'kubernetes.io/os': 'windows' } }, ['a0'], { multiArch: true }, 'a0'],
    ['stays on ARM', arm, ['a0'], {}, 'a0'],
    ['leaves ARM if a replica has', arm, ['a0', 'a1'], {}, 'a1'],
    ['leaves ARM if the user allows it', arm, ['a0'], { multiArch: true }, 'a1'],
  ])('%s', async (_, special, nodeNames, options, left) => {
    expect((await cheapest([pods('app', 1, nodeNames)], options, special)).left).toEqual([left]);
  });

  it.each([
    ['v1.30.1', 'v1.27.4', 'a0'],
    ['v1.27.4', 'v1.30.1', 'a1'],
  ])('is on a kubelet of %s or later, beside one of %s', async (own, other, left) => {
    const nodeOf = (name, kubeletVersion) => node(name, { status: { nodeInfo: { kubeletVersion } } });
    const objects = [nodeOf('a0', own), nodeOf('a1', other), pods('app', 1, ['a0'])];
    const { row } = await plan(objects, { cheapest: true, survive: 'none', prices: { a0: 5, a1: 1 } });
    expect(row.nodes.map(({ name }) => name)).toEqual([left]);
  });

  it('is not beside a daemon that fails only there', async () => {
    const status = { conditions: [{ type: 'Ready', status: 'False' }] };
    const daemons = pods('network', 0.1, ['a0', 'a1', 'a2'], { kind: 'DaemonSet' });
    const objects = [{ ...daemons[0], status }, daemons.slice(1), web];
    expect((await cheapest(objects.flat(), { prices: { a0: 0.1, '*': 1 }, survive: 'node' })).left).toEqual([
      'a1',
      'a2',
    ]);
  });

  it('is not where a drain sends it', async () => {
    const objects = [node('a0', arm), node('a1'), node('a2'), pods('app', 1, ['a1', 'a2'])];
    const { row } = await plan(objects, { drains: ['a1'] });
    expect(row.unfit.map(({ reason }) => reason)).toEqual([
      expect.stringContaining('a0 lacks its architecture'),
    ]);
  });
});
