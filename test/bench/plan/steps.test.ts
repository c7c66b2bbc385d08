import { describe, expect, it } from 'vitest';

import { renderPlanText } from '../../../bench/plan/report/plan-text.ts';
import { budget, database, fileOf, hostname, node, nodes, plan, pods, workload, zone } from './clusters.ts';
import { rulesOf } from './exhaustive-search.ts';

const topologySpreadConstraints = [
  {
    labelSelector: { matchLabels: { app: 'web' } },
    topologyKey: zone,
    maxSkew: 1,
    whenUnsatisfiable: 'DoNotSchedule',
  },
];
const six = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'];
const spread = [nodes(...six), pods('web', 1, six, { spec: { topologySpreadConstraints } })];
const oneAtATime = budget('web', { maxUnavailable: 1 });
const web = pods('web', 1, ['a1', 'a2']);
const ready = (status) => ({ conditions: [{ type: 'Ready', status }] });
const drain = (...objects) => plan([nodes('a1', 'a2'), ...objects], { drains: ['a1'], seeds: [1] });
const stepsOf = ({ steps }) => steps.map((step) => [step.action, ...step.nodes].join(' '));

describe('the steps of a drain', () => {
  it('hang if a cordoned zone keeps a replacement pending', async () => {
    const result = await plan([...spread, oneAtATime], { drains: ['c*'] });
    expect(stepsOf(result.row)).toEqual(['cordon c1 c2', 'drain c1', 'drain c2']);
    expect(result.row.blocked).toEqual([
      { pod: 'default/web-5', node: 'c2', reason: expect.stringContaining('default/web-4 stays pending') },
    ]);
    expect(renderPlanText(result)).toContain('The 2 nodes cannot go');
  });

  it('finish without a budget, in the given order, and name the pods that wait', async () => {
    const { row } = await plan(spread, { drains: ['c2,c1'] });
    expect(stepsOf(row)).toEqual(['cordon c2 c1', 'drain c2', 'drain c1', 'delete c2 c1']);
    expect(row.interruptions).toEqual([{ kind: 'delayed', names: ['default/web-5', 'default/web-4'] }]);
  });

  const withStatus = (status) => ({ ...oneAtATime, status: { disruptionsAllowed: 0, ...status } });
  const migration = pods('migrate', 1, ['a2'], {
    kind: 'Job',
    metadata: { labels: { app: 'web' } },
    status: { phase: 'Succeeded' },
  });

  it.each([
    [
      'failed sync: no scale',
      [web, withStatus({ conditions: [{ reason: 'SyncFailed', message: 'no scale' }] })],
    ],
    ['Job default/migrate has no scale', [web, migration, oneAtATime]],
    [
      'needs 1 healthy pods and has 1',
      [web, withStatus({ expectedPods: 2, currentHealthy: 1, desiredHealthy: 1 })],
    ],
    ['needs 2 healthy pods and has 2', [web, withStatus({ expectedPods: 3 })]],
    ['Insufficient cpu', [pods('web', 2, ['a1', 'a1', 'a2', 'a2']), oneAtATime]],
  ])('are blocked: %s', async (reason, objects) => {
    expect((await drain(...objects)).row.blocked).toMatchObject([
      { reason: expect.stringContaining(reason) },
    ]);
  });

  it.each([
    ['Unknown', 1],
    ['False', 0],
  ])('need a kubelet that responds: Ready=%s', async (status, blocked) => {
    const { most } = await plan([node('a1', { status: ready(status) }), node('a2'), web], { drains: ['a1'] });
    expect(most.blocked).toBe(blocked);
  });

  it.each([
    ['OrderedReady', 1],
    ['Parallel', 0],
  ])('follow a StatefulSet with %s and an unready first pod', async (policy, unfit) => {
    const set = workload('StatefulSet', 'db', 1, 2);
    set.spec.podManagementPolicy = policy;
    const [first, second] = pods('db', 1, ['a2', 'a1'], { kind: 'StatefulSet' });
    expect((await drain(set, { ...first, status: ready('False') }, second)).most.unfit).toBe(unfit);
  });

  it.each([
    ['daemon', { kind: 'DaemonSet' }, 'cannot go without harm to a DaemonSet. It stops DaemonSet default/x.'],
    ['static', { kind: 'Node' }, 'It stops default/x-0'],
    ['no-owner', { kind: 'Pod' }, 'It stops default/x-0'],
    ['job', { kind: 'Job' }, 'It interrupts default/x-0'],
    [
      'protected',
      { metadata: { annotations: { 'karpenter.sh/do-not-disrupt': 'true' } } },
      'It interrupts default/x-0',
    ],
    ['local-data', { spec: { volumes: [{ name: 'cache', emptyDir: {} }] } }, 'data behind: default/x-0'],
    [
      'finalizer',
      { metadata: { finalizers: ['a.test/b'], deletionTimestamp: '2026-01-01T00:00:00Z' } },
      'finalizers of default/x-0',
    ],
  ])('name an interruption of the kind %s', async (kind, options, text) => {
    const result = await drain(
      pods('x', 1, ['a1'], options),
      pods('logs', 0, ['a1', 'a2'], { kind: 'DaemonSet' }),
    );
    expect(result.row.interruptions).toEqual([{ kind, names: [expect.any(String)] }]);
    expect(renderPlanText(result)).toContain(text);
  });

  it.each([
    [-100, 0],
    [-1, 2],
  ])('need room for pods of priority %i only if they are not expendable', async (priority, unfit) => {
    const { most } = await drain(web, pods('spare', 3, ['a1', 'a2'], { spec: { priority } }));
    expect(most.unfit).toBe(unfit);
  });
});

describe('a row that removes a node with data', () => {
  const volume = (spec) => ({
    kind: 'PersistentVolume',
    metadata: { name: 'disk' },
    spec: { claimRef: { name: 'data' }, ...spec },
  });
  const longhorn = [
    volume({ csi: { driver: 'driver.longhorn.io', volumeHandle: 'disk' } }),
    ...pods('longhorn-manager', 0, ['a1', 'a2'], { kind: 'DaemonSet' }),
  ];
  const vouch = 'spec.csi.driver=driver.longhorn.io';

  it.each([
    [{ drains: ['a1'] }, 'The node cannot go, because the data of volumes on a1 may be lost.'],
    [{ shapes: ['1x8c32g'] }, 'It fits, but the data of volumes on a1 and a2 may be lost.'],
  ])('is not recommended for %j until a vouch', async (options, verdict) => {
    const objects = [nodes('a1', 'a2'), web, longhorn];
    const result = await plan(objects, options);
    expect(result.row.dataAtRisk[0]).toMatchObject({ node: 'a1', vouch });
    expect(renderPlanText(result)).toContain(verdict);
    expect((await plan(objects, { ...options, vouch: [vouch] })).row.dataAtRisk).toEqual([]);
  });

  it('names a local volume that no pod uses now', async () => {
    const { row } = await drain(web, database(1, 'a1', hostname, 'a1').slice(0, 2));
    expect(row.dataAtRisk).toEqual([{ node: 'a1', reason: 'it has the data of PersistentVolume disk' }]);
  });
});

describe('the pods of a lost node', () => {
  const unfitAfter = async (...objects) => {
    const { row } = await plan([nodes('a1', 'a2', 'b1', 'b2'), ...objects]);
    return row.nodeLoss.losses.flatMap(({ unfit }) => unfit);
  };
  const apart = (topologyKey) => ({
    affinity: {
      podAntiAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: [
          { topologyKey, labelSelector: { matchLabels: { app: 'web' } } },
        ],
      },
    },
  });

  it.each([
    ['ReplicaSet', zone, 2],
    ['ReplicaSet', hostname, 0],
    ['StatefulSet', zone, 0],
  ])('of a %s with an anti-affinity on %s keep %i replacements pending', async (kind, key, count) => {
    expect(await unfitAfter(pods('web', 1, ['a1', 'b1'], { kind, spec: apart(key) }))).toHaveLength(count);
  });

  it.each([
    ['OrderedReady', ['its StatefulSet creates it only when default/db-0 is ready']],
    ['Parallel', []],
  ])('follow a StatefulSet with %s and an unready first pod', async (policy, reasons) => {
    const set = workload('StatefulSet', 'db', 1, 2);
    set.spec.podManagementPolicy = policy;
    const [first, second] = pods('db', 1, ['a1', 'b1'], { kind: 'StatefulSet' });
    const unfit = await unfitAfter(set, { ...first, status: ready('False') }, second);
    expect(unfit.map(({ reason }) => reason)).toEqual(reasons);
  });

  it.each([
    ['a StatefulSet waits', pods('x', 1, ['a1'], { kind: 'StatefulSet' })],
    ['no controller', pods('x', 1, ['a1'], { kind: 'Pod' })],
    ['tolerates the lost node', pods('x', 1, ['a1'], { spec: { tolerations: [{ operator: 'Exists' }] } })],
    [
      'ReadWriteOnce',
      [
        ...database(1, 'a1', zone, 'a').slice(0, 2),
        ...pods('x', 1, ['a1'], {
          spec: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] },
        }),
      ],
    ],
  ])('get no replacement, although there is room: %s', async (reason, objects) => {
    const result = await plan([nodes('a1', 'a2'), web, objects], { cheapest: true, prices: { '*': 1 } });
    expect(result.row.unreplaced).toEqual([
      { application: expect.stringContaining('default/x'), reason: expect.stringContaining(reason) },
    ]);
    expect(renderPlanText(result)).toMatch(/Lost pods of \w+ default\/x\S* are not replaced/);
  });
});

describe('the steps of a shape', () => {
  it('get the nodes that they need to finish', async () => {
    const { most } = await plan([...spread, oneAtATime], { shapes: ['8c32g'] });
    expect(most).toMatchObject({ nodes: 3, blocked: 0 });
  });

  it('get another node if their steps would leave a pod without room', async () => {
    const apps = [
      [1, 'a1', 'b1', 'c1'],
      [3, 'c2'],
      [2, 'b3', 'c3'],
      [2, 'a4', 'b4', 'c4'],
    ];
    const cluster = [
      nodes(...apps.flatMap(([, ...names]) => names).toSorted()),
      ...apps.map(([cpu, ...names], i) => pods(`app${i}`, cpu, names, { spec: rulesOf(`app${i}`).spread })),
    ];
    // The 16 cores of the pods would fit on four nodes.
    const { most } = await plan(cluster, { shapes: ['4c16g,zones=2'], seeds: [1] });
    expect(most).toMatchObject({ nodes: 5, unfit: 0, blocked: 0 });
  });

  it('direct the pods if a plain drain would strand one', async () => {
    const { row } = await plan([nodes('a1', 'a2'), pods('web', 2, ['a1', 'a1']), pods('big', 4, ['a2'])], {
      shapes: ['2x4c16g'],
    });
    expect(row.unfit).toEqual([]);
    expect(row.steps.find(({ action }) => action === 'move').pods).toHaveLength(3);
  });
});

describe('a combined row', () => {
  const full = [nodes('a1', 'a2'), pods('web', 3, ['a1', 'a2'])];

  it.each([
    [1, {}, 'It uses no more nodes'],
    [4, {}, 'It fits with 2 more nodes'],
    [4, { drains: ['a1'] }, 'It replaces 1 node with 3'],
    [4, { drains: ['a1'], shapes: ['1x4c16g'], replace: 'a2' }, 'It replaces 2 nodes with 4'],
    [4, { addedNodes: ['1x4c16g'] }, 'It does not fit, because 1 pod would stay pending'],
  ])('adds two applications of %i cores, with %j', async (cpu, options, verdict) => {
    const additions = ['x', 'y'].map((name) => fileOf(workload('Deployment', name, cpu, 1)));
    const result = await plan(full, {
      combine: true,
      additions,
      addedNodes: ['4c16g'],
      seeds: [1],
      ...options,
    });
    expect(result.rows.map(({ kind }) => kind)).toEqual(['present', 'combined']);
    expect(renderPlanText(result)).toContain(verdict);
  });

  it('extends one pool for a pending pod', async () => {
    const labels = { pool: 'arm' };
    const cluster = [
      node('a1', { labels }),
      node('a2'),
      pods('web', 3, ['a1', undefined], { spec: { nodeSelector: labels } }),
    ];
    expect(renderPlanText(await plan(cluster, { addedNodes: ['4c16g'], like: 'pool=arm' }))).toContain(
      'It fits with 1 more node. It makes room for the pending default/web-1.',
    );
  });

  it.each([
    [{ combine: true }, '--combine requires'],
    [{ combine: true, addedNodes: ['2c8g', '4c8g'] }, 'only one shape'],
    [{ like: 'a1' }, '--like requires'],
    [{ failureDomains: ['rack'] }, 'invalid --failure-domain "rack"'],
  ])('rejects %j', async (options, message) => {
    await expect(plan(full, options)).rejects.toThrow(message);
  });
});

describe('risk', () => {
  it('is new only for the replicated applications that are safe now', async () => {
    const { row, most } = await drain(web, pods('one', 0.1, ['a1']), pods('both', 0.1, ['a1', 'a1']));
    expect(most).toMatchObject({ nodeLossDown: 3, nodeLossReplicated: 2, nodeLossSingle: 1 });
    expect(row.newRisks.filter(({ harm }) => harm === 'down')).toMatchObject([
      { level: 'node', name: 'ReplicaSet default/web', domain: 'a2' },
    ]);
  });

  it('includes a DaemonSet only behind a Service', async () => {
    const service = {
      kind: 'Service',
      metadata: { name: 'ingress' },
      spec: { selector: { app: 'ingress' } },
    };
    const { row } = await drain(
      service,
      ...['ingress', 'logs'].map((name) => pods(name, 1, ['a1', 'a2'], { kind: 'DaemonSet' })),
    );
    expect(row.newRisks).toMatchObject([{ name: 'DaemonSet default/ingress' }]);
  });

  it.each([
    ['pool', 2],
    ['pool=spot', 1],
  ])('follows the label %s', async (label, domains) => {
    const pools = ['spot', 'spot', 'fixed'].map((pool, i) => node(`a${i + 1}`, { labels: { pool } }));
    const { row } = await plan([pools, web], { failureDomains: [label] });
    expect(row.labelLosses[label]).toMatchObject({
      domains,
      losses: [{ domain: 'spot', down: [{ replicas: 2 }] }],
    });
  });
});
