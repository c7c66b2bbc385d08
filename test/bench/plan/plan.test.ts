import { describe, expect, it } from 'vitest';

import { gangLabels } from '../../../src/scheduler/cycle/gang.ts';
import { budget, database, fileOf, hostname, node, nodes, plan, pods, workload, zone } from './clusters.ts';

const controlPlane = node('a0', {
  labels: { 'node-role.kubernetes.io/control-plane': '' },
  spec: { taints: [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }] },
});
const unready = { conditions: [{ type: 'Ready', status: 'False' }] };
const daemons = (cpu, ...names) => pods('agent', cpu, names, { kind: 'DaemonSet' });
const podsOf = (problems) => problems.map(({ pod }) => pod.replace('default/', ''));
const web = { matchLabels: { app: 'web' } };
const apart = {
  affinity: {
    podAntiAffinity: {
      requiredDuringSchedulingIgnoredDuringExecution: [{ labelSelector: web, topologyKey: hostname }],
    },
  },
};

it.each([
  [{ drain: ['a1'] }, 'unknown option "drain"'],
  [{ drains: 'a1' }, 'invalid drains: expected an array'],
  [{ seeds: 3 }, 'invalid seeds: expected an array'],
  [{ prices: 0.5 }, 'invalid prices'],
])('runPlan rejects %j', async (options, message) => {
  await expect(plan(nodes('a1'), options)).rejects.toThrow(message);
});

describe('the present row', () => {
  it('counts running pods, ignores finished ones, and explains pending ones', async () => {
    const { row, most, warned } = await plan([
      nodes('a1', 'a2'),
      daemons(0.5, 'a1', 'a2'),
      pods('web', 3, ['a1', 'a2', undefined]),
      pods('done', 1, ['a1'], { status: { phase: 'Succeeded' } }),
      pods('old', 1, ['a1'], { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } }),
      pods('stray', 1, ['gone']),
      pods('gated', 0.1, [undefined], { spec: { schedulingGates: [{ name: 'later' }] } }),
    ]);
    expect(most).toMatchObject({ nodes: 2, cpu: 87.5, moved: 0 });
    expect(Object.fromEntries(row.unfit.map(({ pod, reason }) => [pod, reason]))).toEqual({
      'default/web-2': '0/2 nodes are available: 2 Insufficient cpu.',
      'default/gated-0': 'it waits for a scheduling gate',
    });
    expect(warned).toContain('default/stray-0: it is left out, because the dump lacks its node');
  });

  it('reports no cost, zone risk or budgets that it cannot know', async () => {
    const bare = ['a1', 'a2'].map((name) => node(name, { labels: { [zone]: undefined } }));
    const { most, warned } = await plan([bare, pods('web', 1, ['a1'])], { prices: { a1: 1, typo: 2 } });
    for (const metric of ['cost', 'zoneLossDown', 'nodeLossBudgets']) expect(most).not.toHaveProperty(metric);
    for (const text of ['kubectl get pdb -A', 'a price for a2', '"typo" is not used', 'without a zone'])
      expect(warned).toContain(text);
  });

  it('prices a node by its name, then its type, then the default', async () => {
    const labels = { 'node.kubernetes.io/instance-type': 'big' };
    const { most } = await plan([node('a1', { labels }), node('a2', { labels }), node('a3')], {
      prices: { a1: 100, big: 10, '*': 1 },
    });
    expect(most.cost).toBe(111);
  });
});

describe('risk', () => {
  it('takes each harm from the loss that does most of it', async () => {
    const { row, most } = await plan([
      nodes('a1', 'a2', 'b1'),
      pods('cart', 0.1, ['a1', 'a1']),
      pods('web', 1, ['a1', 'a2']),
      budget('web', { maxUnavailable: '50%' }),
      pods('batch', 4, ['b1'], { kind: 'Job' }),
    ]);
    expect(most).toMatchObject({
      nodeLossDown: 1,
      nodeLossBudgets: 0,
      nodeLossUnfit: 1,
      zoneLossDown: 2,
      zoneLossUnfit: 4,
    });
    expect(row.nodeLoss.losses).toMatchObject([
      { domain: 'a1', down: [{ application: 'ReplicaSet default/cart', replicas: 2 }], unfit: [] },
      { domain: 'b1', down: [], unfit: [{ pod: 'default/batch-0', node: 'b1' }] },
    ]);
    expect(row.zoneLoss.losses[0].budgets).toEqual([{ budget: 'default/web', healthy: 0, required: 1 }]);
  });

  it.each([
    [{}, 0],
    [unready, 1],
  ])('counts the healthy replicas of all revisions of a Deployment: %j', async (status, down) => {
    const revision = (hash, on, more = {}) =>
      pods(`web-${hash}`, 1, [on], { metadata: { labels: { 'pod-template-hash': hash } }, ...more });
    const { most } = await plan([nodes('a1', 'a2'), revision('x', 'a1'), revision('y', 'a2', { status })]);
    expect(most.nodeLossDown).toBe(down);
  });

  it('names the victims of preemption as the pods without room', async () => {
    const spec = { priority: 10, tolerations: [{ operator: 'Exists' }] };
    const { row } = await plan([
      nodes('a1', 'a2'),
      pods('high', 3, ['a1', 'a1'], { spec }),
      pods('low', 3, ['a2']),
    ]);
    expect(row.nodeLoss.losses.map(({ unfit }) => podsOf(unfit))).toEqual([['high-1', 'low-0'], ['low-0']]);
  });

  it.each([
    ['Ignore', 1],
    ['Honor', 0],
  ])('keeps a lost zone in a spread with nodeTaintsPolicy %s', async (nodeTaintsPolicy, unfit) => {
    const topologySpreadConstraints = [
      {
        labelSelector: web,
        topologyKey: zone,
        maxSkew: 1,
        whenUnsatisfiable: 'DoNotSchedule',
        nodeTaintsPolicy,
      },
    ];
    const { most } = await plan([
      nodes('a1', 'b1'),
      pods('web', 1, ['a1', 'b1'], { spec: { topologySpreadConstraints } }),
    ]);
    expect(most.zoneLossUnfit).toBe(unfit);
  });

  it('says so if it schedules only the most exposed losses', async () => {
    const { most, notTested } = await plan([nodes('a1', 'a2', 'a3'), database(1, 'a3', hostname, 'a3')], {
      nodeLosses: 1,
    });
    expect(most.nodeLossUnfit).toBe(1);
    expect(notTested.join()).toContain('--node-losses 3');
  });
});

describe('a policy', () => {
  const policies = ['most-allocated'];

  it('frees the workers that run only their own pods, and keeps the control plane', async () => {
    const workers = ['a1', 'a2', 'a3'];
    const mirror = pods('proxy', 0, ['a3'], { kind: 'Node' });
    const { rows, row, most } = await plan(
      [controlPlane, nodes(...workers), daemons(1, ...workers), mirror, pods('web', 1, workers)],
      { policies },
    );
    expect(most).toMatchObject({ nodes: 2, moved: 2, unfit: 0, nodeLossDown: 1, nodeLossUnfit: 3 });
    expect(row.removedNodes).not.toContain('a0');
    expect(rows[0].metrics.nodeLossDown.max).toBe(0);
  });

  it('leaves room for a pod that has only one node', async () => {
    const { most } = await plan(
      [nodes('a1', 'a2'), database(3, 'a1', hostname, 'a1'), pods('web', 3, ['a2'])],
      { policies },
    );
    expect(most).toMatchObject({ unfit: 0, moved: 0 });
  });

  it('shows a range if the order matters', async () => {
    const apps = [1, 1, 3, 3].flatMap((cpu, i) => pods(`app${i}`, cpu, [`a${i}`]));
    const { row } = await plan([nodes('a0', 'a1', 'a2', 'a3'), apps], {
      policies,
      seeds: [...Array(30).keys()],
    });
    expect(row.metrics.nodes).toEqual({ min: 2, max: 3 });
  });
});

describe('a shape', () => {
  it('gets no surplus nodes in the other zones if pods need one zone', async () => {
    const zonal = pods('db', 3, ['c1', 'c2'], { spec: { nodeSelector: { [zone]: 'c' } } });
    const cluster = [nodes('a1', 'b1', 'c1', 'c2'), zonal, pods('web', 1, ['a1', 'b1'])];
    const { most } = await plan(cluster, { shapes: ['4c16g,price=1'] });
    expect(most).toMatchObject({ nodes: 2, cost: 2, cpu: 100, unfit: 0 });
  });

  const cluster = [
    controlPlane,
    nodes('a1', 'b1'),
    daemons(1, 'a1', 'b1'),
    pods('web', 1, ['a1', 'a1', 'a1', 'b1', 'b1', 'b1']),
  ];

  it.each([
    ['2c8g', 6, 0],
    ['4c8g', 2, 0],
    ['4c8g,reserved=cpu=1', 3, 0],
    ['7c8g', 1, 0],
    ['7c8g,resources=pods=3', 3, 0],
    ['1x4c8g', 1, 3],
  ])('%s needs %i nodes beside its DaemonSets', async (shape, count, unfit) => {
    const { most } = await plan(cluster, { shapes: [`${shape},price=1`], prices: { '*': 10 } });
    expect(most).toMatchObject({ nodes: 1 + count, cost: 10 + count, unfit });
  });

  it('adds nodes for anti-affinity, but none for a pod that is too large', async () => {
    const names = ['a1', 'a2', 'a3', 'a4', 'a5'];
    const { row, most } = await plan(
      [nodes(...names), pods('web', 0.1, names, { spec: apart }), pods('big', 3, ['a1'])],
      { shapes: ['2c8g'] },
    );
    expect([most.nodes, podsOf(row.unfit)]).toEqual([5, ['big-0']]);
  });

  it.each([
    [zone, 'b', 0],
    [hostname, 'b1', 1],
  ])('reaches a volume at %s=%s only by its zone', async (key, value, unfit) => {
    const { most } = await plan([nodes('a1', 'b1'), database(1, 'b1', key, value)], { shapes: ['8c8g'] });
    expect(most.unfit).toBe(unfit);
  });

  it('has the labels of the pool that it replaces', async () => {
    const labels = { pool: 'arm', 'kubernetes.io/arch': 'arm64' };
    const pools = [
      node('a1', { labels }),
      node('a2'),
      pods('web', 1, ['a1'], { spec: { nodeSelector: labels } }),
    ];
    expect((await plan(pools, { shapes: ['2c8g'], replace: 'pool=arm' })).most).toMatchObject({
      nodes: 2,
      unfit: 0,
    });
    expect((await plan(pools, { shapes: ['2c8g'] })).warned).toContain('--replace LABEL=VALUE');
  });
});

describe('a drain', () => {
  const drain = (...objects) => plan([node('a1'), ...objects], { drains: ['a1'] });
  const three = pods('web', 1, ['a1', 'a1', 'a2']);
  const failing = pods('web', 1, ['a1'], { status: unready });

  it.each([
    ['a budget that allows one eviction at a time', [three, budget('web', { maxUnavailable: 1 })], 0],
    ['a budget that allows none', [three, budget('web', { minAvailable: '100%' })], 2],
    [
      'a missing replica',
      [three, workload('ReplicaSet', 'web', 1, 4), budget('web', { maxUnavailable: 1 })],
      2,
    ],
    [
      'two budgets',
      [three, budget('web', { minAvailable: 1 }), budget('web', { minAvailable: 1 }, 'again')],
      2,
    ],
    ['an unhealthy pod', [failing, budget('web', { minAvailable: 1 })], 1],
    [
      'AlwaysAllow',
      [failing, budget('web', { minAvailable: 1, unhealthyPodEvictionPolicy: 'AlwaysAllow' })],
      0,
    ],
    ['a pod without a controller', [pods('debug', 1, ['a1'], { kind: 'Pod' })], 1],
    ['a DaemonSet', [daemons(3, 'a1', 'a2')], 0],
  ])('counts the blocked pods with %s', async (_, objects, blocked) => {
    expect((await drain(node('a2'), ...objects)).most).toMatchObject({ nodes: 1, blocked, unfit: 0 });
  });

  it.each([
    ['were unschedulable', [node('a2', { spec: { unschedulable: true } }), pods('db', 1, ['a1'])]],
    ['untolerated taint', [node('a2', { status: unready }), controlPlane, pods('db', 1, ['a1'])]],
    ['no remaining node matches', [node('b1'), pods('web', 4, ['b1']), database(1, 'a1', zone, 'a')]],
    [
      'NodeAffinity',
      [node('a2'), pods('db', 1, ['a1']), workload('ReplicaSet', 'db', 1, 1, { nodeName: 'a1' })],
    ],
  ])('names the pod that has no other node: %s', async (reason, objects) => {
    expect((await drain(...objects)).row.unfit).toEqual([
      { pod: 'default/db-0', node: 'a1', reason: expect.stringContaining(reason) },
    ]);
  });

  it('does not reuse the victims that another row chose', async () => {
    const cluster = [
      nodes('a1', 'a2', 'a3'),
      pods('high', 3, ['a1'], { spec: { priority: 1 } }),
      pods('low', 3, ['a2', 'a3']),
    ];
    const { rows } = await plan(cluster, { drains: ['a1,a2', 'a1,a3'] });
    expect(rows.map(({ preempted }) => preempted)).toEqual([[], ['default/low-1'], ['default/low-0']]);
  });

  it('retries a pod whose affinity a later pod satisfies', async () => {
    const spec = { priority: 1, affinity: { podAffinity: apart.affinity.podAntiAffinity } };
    const { most } = await drain(node('a2'), pods('cache', 1, ['a1'], { spec }), pods('web', 1, ['a1']));
    expect(most).toMatchObject({ moved: 2, unfit: 0 });
  });
});

describe('an addition', () => {
  const add = (...objects) =>
    plan([nodes('a1', 'a2'), pods('old', 3, ['a1'])], { additions: [fileOf(...objects)] });

  it.each([
    ['free room', workload('Deployment', 'web', 0.1, 2), { fitting: 2, more: { replicas: 48 } }],
    [
      'anti-affinity',
      workload('Deployment', 'web', 0.1, 3, apart),
      { replicas: 3, fitting: 2, more: { replicas: 0 } },
    ],
    ['a DaemonSet', workload('DaemonSet', 'agent', 2, undefined), { replicas: 2, fitting: 1, more: null }],
    ['the room of its old version', workload('ReplicaSet', 'old', 4, 2), { fitting: 2 }],
  ])('counts the replicas that fit with %s', async (_, object, added) => {
    expect((await add(object)).row.added).toMatchObject([added]);
  });

  const storageClass = (name, year, prefix = 'storageclass') => ({
    kind: 'StorageClass',
    metadata: {
      name,
      creationTimestamp: year && `${year}-01-01T00:00:00Z`,
      annotations: { [`${prefix}.kubernetes.io/is-default-class`]: 'true' },
    },
    provisioner: 'disk',
    volumeBindingMode: 'WaitForFirstConsumer',
    allowedTopologies: [{ matchLabelExpressions: [{ key: zone, values: [name] }] }],
  });

  it.each([
    ['is the newest', [storageClass('a', 2020), storageClass('b', 2021)], []],
    ['has the beta annotation', [storageClass('b', 2020, 'storageclass.beta')], []],
    ['it adds', [storageClass('a', 2020)], [storageClass('b')]],
  ])('gets its volumes from the default class that %s', async (_, present, added) => {
    const set = workload('StatefulSet', 'db', 3, 3);
    set.spec.volumeClaimTemplates = [{ metadata: { name: 'data' }, spec: {} }];
    const { row } = await plan([nodes('a1', 'a2', 'b1'), present], { additions: [fileOf(set, added)] });
    expect(row.added).toMatchObject([{ fitting: 1 }]);
  });

  it('preempts for its replicas, but not for further ones', async () => {
    const urgent = { kind: 'PriorityClass', metadata: { name: 'urgent' }, value: 100 };
    const scaled = (replicas) =>
      add(urgent, workload('Deployment', 'web', 4, replicas, { priorityClassName: 'urgent' }));
    expect((await scaled(1)).most).toMatchObject({ moreReplicas: 0, unfit: 0 });
    expect((await scaled(2)).row).toMatchObject({
      preempted: ['default/old-0'],
      unfit: [{ pod: 'default/old-0' }],
    });
  });

  it.each([
    [2, 2],
    [3, 0],
  ])('places all or none of a gang of %i that must preempt', async (size, fitting) => {
    const set = workload('ReplicaSet', 'train', 4, size, { priority: 1 });
    Object.assign(set.spec.template.metadata.labels, gangLabels('train', size));
    expect((await add(set)).row.added).toMatchObject([{ fitting }]);
  });

  it('needs a volume for each replica of a StatefulSet', async () => {
    const set = workload('StatefulSet', 'db', 0.1, 2);
    const [storage, accessModes] = [{ storage: '1Gi' }, ['ReadWriteOnce']];
    set.spec.volumeClaimTemplates = [
      {
        metadata: { name: 'data' },
        spec: { storageClassName: 'local', accessModes, resources: { requests: storage } },
      },
    ];
    const { row } = await add(
      set,
      {
        kind: 'StorageClass',
        metadata: { name: 'local' },
        provisioner: 'kubernetes.io/no-provisioner',
        volumeBindingMode: 'WaitForFirstConsumer',
      },
      {
        kind: 'PersistentVolume',
        metadata: { name: 'disk' },
        spec: { storageClassName: 'local', accessModes, capacity: storage },
        status: { phase: 'Available' },
      },
    );
    expect(row.added).toMatchObject([{ replicas: 2, fitting: 1 }]);
  });
});

it.each([
  ['v1.34.3', 'a1'],
  ['v1.36.0', 'a2'],
])('balances resources as Kubernetes %s does', async (kubeletVersion, expected) => {
  const status = { allocatable: { cpu: '8', memory: '8Gi', pods: '110' }, nodeInfo: { kubeletVersion } };
  const podOf = (app, cpu, memory, nodeName) =>
    pods(app, cpu, [nodeName], {
      spec: { containers: [{ name: 'main', image: 'app', resources: { requests: { cpu, memory } } }] },
    });
  const { row } = await plan([
    ['a1', 'a2'].map((name) => node(name, { status })),
    podOf('even', '2', '2Gi', 'a1'),
    podOf('uneven', '4', '1Mi', 'a2'),
    podOf('new', '1m', '1Gi', undefined),
  ]);
  expect(row.steps[0].pods).toEqual([{ pod: 'default/new-0', from: null, to: expected }]);
});
