import { describe, expect, it } from 'vitest';

import { renderPlanText } from '../../../bench/plan/report/plan-text.ts';
import { bench, workspace } from '../bench-command.ts';
import { budget, fileOf, hostname, nodes, plan, pods, workload, zone } from './clusters.ts';
import { rulesOf } from './exhaustive-search.ts';

const four = ['a1', 'a2', 'a3', 'a4'];
const cheapest = (objects, options = {}) =>
  plan([nodes(...four), ...objects], {
    cheapest: true,
    prices: { '*': 1 },
    seeds: [1],
    survive: 'none',
    ...options,
  });
const object = (kind, name, fields) => ({ kind, metadata: { name }, ...fields });
const remediesOf = ({ cheapest: { rulePrices } }) =>
  rulePrices
    .map(({ remedies, cost }) => `${cost}: ${remedies.map(({ remedy }) => remedy).join()}`)
    .join('\n');
const deployment = (app, cpu, names, spec = {}) => [
  workload('Deployment', app, cpu, names.length, spec),
  ...pods(app, cpu, names, {
    kind: 'Deployment',
    spec,
    metadata: { labels: { app, 'pod-template-hash': 'h' } },
  }),
];
const metrics = (usage) => four.map((_, i) => object('PodMetrics', `web-${i}`, { containers: [{ usage }] }));
const web = pods('web', 0.5, four);

describe('the cheapest cluster', () => {
  it('gives new nodes the volume limits of the present ones', async () => {
    const driver = 'ebs.csi.aws.com';
    const disks = four.flatMap((name) => [
      object('CSINode', name, {
        spec: { drivers: [{ name: driver, nodeID: name, allocatable: { count: 2 } }] },
      }),
      object('PersistentVolume', name, { spec: { csi: { driver, volumeHandle: name } } }),
      object('PersistentVolumeClaim', name, { spec: { volumeName: name } }),
      ...pods(name, 0.1, [name], {
        spec: { volumes: [{ name, persistentVolumeClaim: { claimName: name } }] },
      }),
    ]);
    expect((await cheapest([disks], { shapes: ['4c16g,price=0.9'] })).most.nodes).toBe(2);
  });

  it.each([
    [{ memory: '7Gi' }, {}, 2],
    [{ cpu: '2' }, { survive: 'node' }, 3],
    [{ memory: '7Gi' }, { maxUtilization: 80 }, 4],
    [{}, { maxUtilization: 30 }, 2],
  ])('holds the usage %j with %j on %i nodes', async (usage, options, count) => {
    const { row } = await cheapest([web, metrics(usage)], options);
    expect([row.nodes.length, row.cheapest.obstacles, row.newShortfalls]).toEqual([count, [], []]);
  });

  it('keeps a node for a surge pod, and prices the rules that need it', async () => {
    const { row } = await cheapest([deployment('web', 1, ['a1', 'a2'], rulesOf('web').apart)]);
    expect(row.nodes).toHaveLength(3);
    expect(remediesOf(row)).toMatch(/^1: remove the required anti-affinity of\n2: set maxSurge: 0/);
  });

  it('keeps none if the anti-affinity applies within a revision', async () => {
    const { apart } = rulesOf('web');
    const [term] = apart.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution;
    term.matchLabelKeys = ['pod-template-hash'];
    expect((await cheapest([deployment('web', 1, ['a1', 'a2'], apart)])).most.nodes).toBe(2);
  });

  it('keeps room for the surge of a DaemonSet', async () => {
    const set = workload('DaemonSet', 'logs', 1.5);
    set.spec.updateStrategy = { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
    expect((await cheapest([web, set, pods('logs', 1.5, four, { kind: 'DaemonSet' })])).most.nodes).toBe(2);
  });

  it('names a rollout that stalls today, and still qualifies', async () => {
    const { row } = await cheapest([deployment('web', 3, ['a1'], { nodeSelector: { [hostname]: 'a1' } })]);
    expect(row.cheapest).toMatchObject({ obstacles: [], existing: [{ kind: 'rollout' }] });
  });

  it.each([
    [{ ports: [{ name: 'metrics', port: 80 }] }, {}, 1],
    [{ ports: [{ name: 'http', port: 2020 }] }, {}, 1],
    [{ ports: [{ port: 80 }] }, {}, 4],
    [{ ports: [{ port: 80 }] }, { release: ['default/logs'] }, 1],
  ])('with a DaemonSet behind %j and %j has %i nodes', async (spec, options, count) => {
    const daemons = pods('logs', 0.1, four, { kind: 'DaemonSet', spec: { nodeSelector: { [zone]: 'a' } } });
    const service = object('Service', 'logs', { spec: { selector: { app: 'logs' }, ...spec } });
    const { row } = await cheapest([nodes('b1'), web, daemons, service], options);
    expect([row.nodes.length, remediesOf(row)]).toEqual([count, count === 1 ? '' : '1: use --release for']);
  });

  it('prices two rules that keep the same nodes together', async () => {
    const metadata = { annotations: { 'karpenter.sh/do-not-disrupt': 'true' } };
    const { row } = await cheapest([
      web,
      budget('web', { minAvailable: 4 }),
      pods('train', 0, four, { metadata }),
    ]);
    expect(remediesOf(row)).toMatch(/^1: allow one unavailable pod in,remove the protection/);
  });

  it('prices a spread over hosts, and tolerates only the losses that fail today', async () => {
    const { spread } = rulesOf('web');
    spread.topologySpreadConstraints[0].topologyKey = hostname;
    expect(
      remediesOf((await cheapest([pods('web', 0.5, four, { spec: spread })], { survive: 'node' })).row),
    ).toMatch(/^2: set nodeTaintsPolicy/);

    // One replica is tied to its node. Without a spare node, the loss of the other one would fail too.
    const uneven = pods('db', 3, ['a1', 'a2']);
    uneven[0].spec.nodeSelector = { [hostname]: 'a1' };
    const { row, rows } = await cheapest([uneven], { survive: 'node', drains: ['a3,a4'] });
    expect(row.nodeLoss.losses.map(({ domain }) => domain)).toEqual(['a1']);
    expect(rows[1].newRisks).toMatchObject([{ harm: 'unfit', losses: 2, lossesBefore: 1 }]);
  });

  it('may shift replicas between zones whose losses fail anyway', async () => {
    const uneven = pods('web', 1, ['a1', 'a2', 'a3', 'a4', 'b1'], { spec: rulesOf('web').spread });
    expect((await cheapest([nodes('b1'), uneven], { survive: 'zone' })).most.nodes).toBe(2);
  });

  it.each([
    ['ReplicaSet', 3],
    ['Deployment', 4],
  ])('relies on the packing of a %s only if no restart undoes it', async (kind, count) => {
    const cluster = [pods('big', 4, ['a1']), pods('web', 1, ['a2', 'a2'], { kind })];
    expect((await cheapest(cluster, { survive: 'node' })).most.nodes).toBe(count);
  });

  it.each([
    [[], 'a1,a2'],
    [['--row=3'], 'a3'],
  ])('stays the last of the rows beside the drain-only one, and %j saves %s', async (flags, names) => {
    const dump = fileOf(
      nodes(...four),
      [2, 2, 3].flatMap((cpu, i) => pods(`app${i}`, cpu, [four[i]])),
    );
    const { path, read } = workspace();
    const search = ['--cheapest', '--survive=none', '--prices=a3=5,a4=5', '--prices=1', '--json'];
    const result = JSON.parse(await bench('plan', dump, ...search, `--save=${path('row.json')}`, ...flags));
    const { rows, drainOnly, seeds } = result;
    expect(rows.map(({ kind }) => kind)).toEqual(['present', 'cheapest']);
    expect(rows[1].cheapest.confirmedSeeds.filter((seed) => !seeds.includes(seed))).toHaveLength(20);
    expect(drainOnly.steps.map(({ action }) => action).join()).toBe('cordon,drain,drain,delete');
    expect(renderPlanText(result)).toMatch(/3\. drain-only none +2 +6\.00/);
    const saved = JSON.parse(read('row.json')).items.filter(({ kind }) => kind === 'Node');
    expect(saved.map(({ metadata }) => metadata.name).join()).toContain(names);
  });

  it.each([
    [{ release: ['logs'] }, 'invalid --release "logs"'],
    [{ maxUtilization: 0.8 }, 'invalid --max-utilization "0.8"'],
  ])('rejects %j', async (options, message) => {
    await expect(cheapest([web], options)).rejects.toThrow(message);
  });
});

it('names the new shortfalls of any row, and what the dump leaves untested', async () => {
  const resources = { requests: { cpu: '0.5', memory: '1Gi' }, limits: { cpu: '1', memory: '8Gi' } };
  const scaleTargetRef = { kind: 'Deployment', name: 'web' };
  const cluster = [
    nodes(...four),
    deployment('web', 0.5, four, { containers: [{ name: 'main', image: 'app', resources }] }),
    deployment('api', 1.5, ['a1']),
    metrics({ memory: '5Gi' }),
    object('HorizontalPodAutoscaler', 'web', { spec: { scaleTargetRef, maxReplicas: 8 } }),
    object('ResourceQuota', 'team'),
  ];
  const result = await plan(cluster, { drains: ['a2,a3,a4'] });
  expect(result.row.newShortfalls.map(({ kind, name, amount }) => `${kind} ${name} ${amount}`)).toEqual([
    'rollout Deployment default/api 1',
    'autoscaler default/web 3',
    'overload memory of a1 125',
    'overcommit a1 200',
  ]);
  expect(renderPlanText(result)).toContain('It stalls the rollouts of Deployment default/api.');
  expect(result.notTested.join()).toMatch(
    /dump: ResourceQuota,.*containers on cpu.*usage of Deployment default\/api:/,
  );
  expect(result.notTested.join()).not.toContain('autoscalers');
});
