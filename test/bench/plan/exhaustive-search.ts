/** Compares `--cheapest` with a search of all sets of nodes, which uses none of the code in plan/cheapest. */
import { createAlternatives } from '../../../bench/plan/alternatives.ts';
import { withRun } from '../../../bench/plan/arrange.ts';
import { carryOut } from '../../../bench/plan/carry-out.ts';
import { priceOf } from '../../../bench/plan/nodes.ts';
import { readCluster } from '../../../bench/plan/read-cluster.ts';
import { assessLosses } from '../../../bench/plan/risk.ts';
import { parseShape } from '../../../bench/plan/shape-nodes.ts';
import { RandomStream } from '../../../bench/scheduling/statistics/random-stream.ts';
import { sum } from '../../../src/base/lists.ts';
import { listedAmounts } from '../../../src/scheduler/state/amounts.ts';
import { budget, fileOf, hostname, node, plan, pods, workload, zone } from './clusters.ts';

const types = [
  { cpu: 4, gib: 16, price: 20 },
  { cpu: 4, gib: 8, price: 17 },
  { cpu: 8, gib: 32, price: 38 },
  { cpu: 8, gib: 16, price: 33 },
  { cpu: 16, gib: 64, price: 77 },
];

/** Returns four to eight nodes of mixed types. Half of the clusters have rules, and a third offer three new nodes. */
export function generateCluster(seed) {
  const random = new RandomStream(`cheapest/${seed}`);
  const machines = Array.from({ length: 4 + random.integer(5) }, (_, i) => ({
    ...random.oneOf(types),
    name: `${'abc'[i % 3]}${i}`,
    pool: random.oneOf(['x', 'y']),
  }));
  const objects = machines.map(({ name, cpu, gib, pool }) =>
    node(name, {
      labels: { pool },
      status: { allocatable: { cpu: `${cpu}`, memory: `${gib}Gi`, pods: '110' } },
    }),
  );
  const hasRules = random.chance(0.5);
  const freeCpu = () => sum(machines.map(({ cpu }) => cpu));
  const freeCpuMax = freeCpu() * random.oneOf([0.5, 0.6, 0.7]);
  for (let i = 0; i < 20 && freeCpu() > freeCpuMax; i++) {
    const [app, cpu, gib] = [`app${i}`, random.oneOf([0.25, 0.5, 1, 1.5, 2, 3]), random.oneOf([1, 2, 4, 6])];
    const rule = hasRules && random.oneOf(['none', 'none', 'pool', 'apart', 'spread', 'budget']);
    const names = [];
    for (let left = 1 + random.integer(3); left > 0; left--) {
      const isAllowed = ({ name, pool }) =>
        ({
          pool: pool === 'x',
          apart: !names.includes(name),
          spread: names.every((each) => each[0] !== name[0]),
        })[rule] ?? true;
      const fitting = machines.filter((each) => each.cpu >= cpu && each.gib >= gib && isAllowed(each));
      if (fitting.length === 0) break;
      const machine = random.oneOf(fitting);
      machine.cpu -= cpu;
      machine.gib -= gib;
      names.push(machine.name);
    }
    const requests = { cpu: `${cpu}`, memory: `${gib}Gi` };
    const spec = {
      containers: [{ name: 'main', image: 'app', resources: { requests } }],
      ...rulesOf(app)[rule],
    };
    objects.push(workload('ReplicaSet', app, cpu, names.length, spec), ...pods(app, cpu, names, { spec }));
    if (rule === 'budget' || rule === 'spread')
      objects.push(budget(app, { maxUnavailable: random.oneOf([0, 1, 1, 1]) }));
  }
  const options = {
    prices: Object.fromEntries(machines.map(({ name, price }) => [name, price])),
    addedNodes: random.chance(1 / 3) ? [random.oneOf(['3x2c8g,price=8', '3x6c24g,price=26'])] : [],
    survive: ['none', 'node', 'zone'][seed % 3],
  };
  return { objects, options };
}

export function rulesOf(app) {
  const labelSelector = { matchLabels: { app } };
  const requiredDuringSchedulingIgnoredDuringExecution = [{ labelSelector, topologyKey: hostname }];
  const spread = { labelSelector, topologyKey: zone, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' };
  return {
    pool: { nodeSelector: { pool: 'x' } },
    apart: { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution } } },
    spread: { topologySpreadConstraints: [spread] },
  };
}

/** A cost is Infinity if no cluster qualifies. The plan can beat `optimum`, which directs no pods. */
export async function compareWithExhaustiveSearch(seed) {
  const { objects, options } = generateCluster(seed);
  const { rows, row, most, seeds } = await plan(objects, { ...options, cheapest: true });
  const { survive } = options;
  const downIn = (losses) =>
    losses.flatMap(({ down }) =>
      down.filter(({ isSingle }) => !isSingle).map(({ application }) => application),
    );
  const downToday = downIn(rows[0][`${survive}Loss`]?.losses ?? []);
  const survives = (losses) =>
    losses.every(({ unfit }) => unfit.length === 0) &&
    downIn(losses).every((name) => downToday.includes(name));
  const isClaimed = row.cheapest.obstacles.length === 0;
  const isShown =
    most.blocked + most.unfit + (most[`${survive}LossUnfit`] ?? 0) === 0 &&
    survives(row[`${survive}Loss`]?.losses ?? []);

  const [present] = await createAlternatives(await readCluster({ dump: fileOf(objects) }), options, () => {});
  const qualifies = ({ nodes }) =>
    [...seeds, ...row.cheapest.confirmedSeeds].every((each) =>
      withRun(present, each, (run) => {
        const execution = carryOut(run, { nodes });
        return (
          execution.blocked.size + execution.unfit.size === 0 &&
          survives(assessLosses(run, execution, survive).losses)
        );
      }),
    );
  const { cost = Infinity, moves } = listNodeSets(present.inventory, options).find(qualifies) ?? {};
  return {
    found: { cost: isClaimed ? most.cost : Infinity, moves: most.moved },
    optimum: { cost, moves },
    lowerBound: row.cheapest.lowerBound,
    isConsistent: isClaimed === isShown,
  };
}

/** Returns every set that has enough cores after the loss, ordered by cost and then by moves. */
function listNodeSets(inventory, { addedNodes, survive }) {
  const added = addedNodes.map((text) => parseShape(text, inventory.nodes, () => {}, new Set()));
  const all = [...inventory.nodes, ...added.flatMap((shape) => [0, 1, 2].map((i) => shape.nodeAt(i)))];
  const cores = sum(inventory.pods.map(({ view }) => view.shape.requests.milliCpu / 1000));
  const coresOf = (nodes) =>
    sum(nodes.map(({ status }) => listedAmounts(status.allocatable).milliCpu / 1000));
  const domainOf = ({ metadata }) => metadata.labels[survive === 'zone' ? zone : hostname];
  const without = (nodes, lost) =>
    nodes.filter((each) => survive === 'none' || domainOf(each) !== domainOf(lost));
  return Array.from({ length: 2 ** all.length }, (_, mask) => all.filter((_node, i) => mask & (1 << i)))
    .filter((nodes) => nodes.every((lost) => coresOf(without(nodes, lost)) >= cores))
    .map((nodes) => ({
      nodes,
      cost: sum(nodes.map(priceOf)),
      moves: inventory.pods.filter(({ view }) =>
        nodes.every(({ metadata }) => metadata.name !== view.nodeName),
      ).length,
    }))
    .toSorted((a, b) => a.cost - b.cost || a.moves - b.moves);
}
