import { describe, expect, it } from 'vitest';

import { computePlan } from '../../../bench/plan/plan.ts';
import { writePage } from '../../../bench/scheduling/report/page.ts';
import { planPage } from '../../../bench/plan/report/plan-page.ts';
import { renderPlanText } from '../../../bench/plan/report/plan-text.ts';
import { isThorough } from '../../thorough.ts';
import { workspace } from '../bench-command.ts';
import { budget, database, fileOf, node, nodes, plan, pods, workload, zone } from './clusters.ts';
import { compareWithExhaustiveSearch, rulesOf } from './exhaustive-search.ts';

const defaults = { cheapest: true, prices: { '*': 1 }, seeds: [1, 2] };
const cheapest = (objects, survive, options = {}) => plan(objects, { ...defaults, survive, ...options });
const namesOf = (row) => row.nodes.map(({ name }) => name);
const six = ['a1', 'a2', 'a3', 'b1', 'b2', 'b3'];
const shop = [nodes(...six), pods('web', 1, six)];
/** The pending pod fits only after one of the others has moved. */
const fragmented = [
  nodes('a1', 'a2', 'a3'),
  [2, 2, 3].flatMap((cpu, i) => pods(`app${i}`, cpu, [`a${i + 1}`])),
  pods('big', 4, [undefined]),
];

describe('the cheapest cluster', () => {
  it.each([
    ['none', 2],
    ['node', 3],
    ['zone', 4],
  ])('that survives %s has %i nodes', async (survive, cost) => {
    const { row, most } = await cheapest(shop, survive);
    expect(most).toMatchObject({ cost, moved: 6 - cost, unfit: 0, blocked: 0 });
    expect(row.cheapest).toMatchObject({ lowerBound: cost, obstacles: [] });
    expect(row.steps.map(({ action }) => action).join()).toMatch(/^cordon(,drain)+,delete$/);
  });

  it('needs the fewest moves, and buys no node that saves nothing', async () => {
    const { row } = await cheapest(
      [nodes('a1', 'a2', 'a3'), pods('web', 1, ['a1', 'a2', 'a2', 'a3'])],
      'none',
      { shapes: ['4c16g,price=1'] },
    );
    expect(namesOf(row)).toEqual(['a2']);
  });

  it('mixes present nodes and shapes', async () => {
    const { most, row } = await cheapest(shop, 'none', { shapes: ['2c8g,price=0.6', '16c64g,price=3'] });
    expect(most).toMatchObject({ nodes: 2, cost: 1.6 });
    expect(row.addedNodes).toEqual(['new-2c8g-1']);
  });

  it('survives the loss of a pool, and directs a replica out of it', async () => {
    const spot = node('a1', {
      labels: { pool: 'spot' },
      status: { allocatable: { cpu: '64', memory: '1Ti', pods: '110' } },
    });
    const cluster = [
      spot,
      nodes('a2', 'a3'),
      pods('web', 1, ['a1', 'a2']),
      pods('debug', 0, ['a1'], { kind: 'Pod' }),
    ];
    const { row } = await cheapest(cluster, 'pool=spot', {
      prices: { '*': 1, a2: 2 },
      scheduler: 'least-allocated',
    });
    expect(row.steps.find(({ action }) => action === 'move').pods).toEqual([
      { pod: 'default/web-1', from: 'a2', to: 'a3' },
    ]);
    expect(row.labelLosses['pool=spot'].losses).toMatchObject([{ down: [{ isSingle: true }], unfit: [] }]);
  });

  it('does not protect an application that the loss takes down today', async () => {
    const result = await cheapest([nodes('a1', 'a2', 'a3'), pods('web', 1, ['a1', 'a1'])], 'node');
    const { row, most } = result;
    expect(renderPlanText(result)).toMatch(/The loss of one node can still take down \w+ default\/web,/);
    expect(row.cheapest.obstacles).toEqual([]);
    expect(most).toMatchObject({ nodes: 2, moved: 0, nodeLossReplicated: 1 });
  });

  it('has a bound that counts replicas which exclude each other', async () => {
    const { row } = await cheapest(
      [nodes(...six), pods('web', 1, six.slice(3), { spec: rulesOf('web').apart })],
      'node',
    );
    expect([row.nodes.length, row.cheapest.lowerBound]).toEqual([4, 4]);
  });

  it('names the pod that no cluster protects, and still saves what it can', async () => {
    const result = await cheapest([...shop, database(1, 'a1', zone, 'a')], 'zone');
    expect(result.row.cheapest.obstacles).toMatchObject([
      { kind: 'no-room', pod: 'default/db-0', domain: 'a' },
    ]);
    expect(result.most).toMatchObject({ nodes: 4, zoneLossUnfit: 1 });
    expect(renderPlanText(result)).toMatch(
      /No cluster was found that qualifies, because of default\/db-0[^]*PersistentVolume/,
    );
  });

  it('includes combined drains and additions', async () => {
    const additions = [fileOf(workload('Deployment', 'search', 4, 1))];
    const { rows, row } = await cheapest(shop, 'none', { combine: true, drains: ['a*'], additions });
    expect([rows.length, namesOf(row), row.cheapest.obstacles]).toEqual([2, ['b1', 'b2', 'b3'], []]);
  });

  it('removes only the nodes of --replace', async () => {
    expect(namesOf((await cheapest(shop, 'none', { replace: 'a*' })).row)).toEqual(['b1', 'b2', 'b3']);
  });

  it.each([
    [{ prices: { a1: 1 } }, 'no price for a2'],
    [{ survive: 'rack' }, 'invalid --survive "rack"'],
    [{ cheapest: false }, '--survive requires --cheapest'],
  ])('rejects %j', async (options, message) => {
    await expect(cheapest(shop, 'node', options)).rejects.toThrow(message);
  });

  const count = isThorough ? 200 : 3;
  it(
    `is as cheap as an exhaustive search finds in 95% of ${count} clusters`,
    { timeout: count * 20_000 },
    async () => {
      const missed = [];
      for (let seed = 1000, left = count; left > 0; seed++) {
        const { found, optimum, lowerBound, isConsistent } = await compareWithExhaustiveSearch(seed);
        expect(isConsistent, `seed ${seed}`).toBe(true);
        expect(lowerBound, `seed ${seed}`).toBeLessThanOrEqual(Math.min(found.cost, optimum.cost));
        if (optimum.cost === Infinity) continue;
        left--;
        if ((found.cost - optimum.cost || found.moves - optimum.moves) > 0) missed.push(seed);
      }
      expect(missed.length, `seeds ${missed.join()}`).toBeLessThanOrEqual(0.05 * count);
    },
  );
});

describe.each([
  ['the cheapest cluster', { ...defaults, survive: 'none' }],
  ['a policy', { policies: ['most-allocated'] }],
])('%s', (_, options) => {
  const edge = ['e1', 'e2'];
  const annotations = { 'karpenter.sh/do-not-disrupt': 'true' };

  it.each([
    [
      'a DaemonSet of their own',
      pods('ingress', 1, edge, { kind: 'DaemonSet', spec: { nodeSelector: { [zone]: 'e' } } }),
    ],
    ['protected pods', pods('train', 1, edge, { metadata: { annotations } })],
    ['pods without an owner', pods('debug', 1, edge, { kind: 'Pod' })],
    ['a budget that allows nothing', [...pods('pay', 1, edge), budget('pay', { minAvailable: 2 })]],
  ])('keeps the nodes with %s', async (_name, objects) => {
    const { row } = await plan([nodes('a1', ...edge), pods('web', 1, ['a1']), objects], options);
    expect(row).toMatchObject({ removedNodes: ['a1'], blocked: [], interruptions: [] });
  });

  it('moves one pod to make room for a pending one', async () => {
    const result = await plan(fragmented, options);
    expect(result.most).toMatchObject({ moved: 1, unfit: 0 });
    expect(renderPlanText(result)).toContain('It makes room for the pending default/big-0');
  });

  it('moves only the pods of the emptiest node', async () => {
    const apps = ['a1', 'a2', 'a2', 'a2', 'a3', 'a3', 'a3'].flatMap((name, i) => pods(`app${i}`, 1, [name]));
    expect((await plan([nodes('a1', 'a2', 'a3'), apps], options)).most).toMatchObject({ nodes: 2, moved: 1 });
  });
});

describe('the page of a plan', () => {
  async function write(objects, options) {
    const { result, compareLevels } = await computePlan({
      dump: fileOf(...objects),
      ...defaults,
      ...options,
    });
    const { path, read } = workspace({});
    writePage(path('out'), planPage(result, compareLevels(), 'drydock'));
    return (name) => read(`out/${name}`);
  }

  it('compares the three levels', async () => {
    const read = await write(shop, { survive: 'node' });
    expect(read('figures/levels-zoneLossUnfit.csv')).toMatch(
      /cheapest none,2,[1-9].*\s+cheapest node,3,[1-9].*\s+cheapest zone,4,0,0/,
    );
  });

  it('has complete lists, names and numbers of nodes, and costs although one row has no price', async () => {
    const many = pods('<web>', 0.1, Array(20).fill('a1'));
    const html = (
      await write([nodes('a1', 'a2'), many], { cheapest: false, drains: ['a1'], shapes: ['8c32g'] })
    )('report.html');
    expect(html.match(/<li>[^<]*\(to a2\)<\/li>/g)).toHaveLength(20);
    expect(html).not.toContain('<web>');
    for (const text of ['>a2<', '>50%<', 'Cost per hour', 'no price, not']) expect(html).toContain(text);
  });
});
