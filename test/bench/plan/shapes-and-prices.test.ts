import { describe, expect, it } from 'vitest';

import { parsePrices } from '../../../bench/plan/prices.ts';
import { parseShape } from '../../../bench/plan/shape-nodes.ts';
import { node, nodes, plan, pods, zone } from './clusters.ts';

const sized = (name, capacity, allocatable, others = {}) =>
  node(name, { status: { capacity, allocatable }, ...others });
const typed = (name, type, pool) =>
  node(name, { labels: { 'node.kubernetes.io/instance-type': type, pool } });

describe('prices', () => {
  it.each(['std=0,38', 'a=1.5,b=0,38,c=2', 'std=0, 38', 'std=1,234.50', 'std=1.234,50', 'pool=spot=0,06'])(
    'rejects the comma in %s',
    (text) => expect(() => parsePrices([text])).toThrow('one or two prices'),
  );

  it('takes the price from behind the last equals sign', () => {
    expect(parsePrices(['gpu=3,0.19', 'tier=1=2, role==4'])).toEqual({
      gpu: 3,
      '*': 0.19,
      'tier=1': 2,
      'role=': 4,
    });
  });

  it('prefers the most specific key, and reports one that never applies', async () => {
    const cluster = [
      typed('a1', 'big', 'spot'),
      typed('a2', 'small', 'spot'),
      typed('a3', 'big', 'main'),
      node('b1'),
    ];
    const prices = { big: 1, small: 2, 'pool=spot': 3, 'big+pool=spot': 4, 'b*': 5 };
    const { row, warned } = await plan(cluster, { prices });
    expect(row.nodes.map(({ price }) => price)).toEqual([4, 3, 1, 5]);
    expect(warned).toContain('"small" is not used: another price');
  });

  it('neither charges for a virtual node nor replaces it', async () => {
    const cluster = [node('a1'), node('aci', { labels: { type: 'virtual-kubelet' } })];
    const { rows, row, warned } = await plan(cluster, { prices: { '*': 2 }, shapes: ['1x2c8g'] });
    expect([rows[0].metrics.cost.max, row.removedNodes]).toEqual([2, ['a1']]);
    expect(warned).toMatch(/virtual nodes .*: aci/);
  });
});

describe('a shape', () => {
  const pool = { labels: { pool: 'db' }, spec: { taints: [{ key: 'db', effect: 'NoSchedule' }] } };
  const large = sized('a1', { cpu: '8', memory: '32Gi' }, { cpu: '7910m', memory: '30Gi', pods: '58' }, pool);
  const small = sized(
    'b1',
    { cpu: '2', memory: '4Gi' },
    { cpu: '1930m', memory: '3396Mi', pods: '17' },
    pool,
  );

  it('lists what it inherits, with the limits of the node that is closest in size', () => {
    const shape = parseShape('2c4g', [large, small]);
    expect(shape.nodeAt(0).status.allocatable).toEqual(small.status.allocatable);
    expect(shape.inherited).toEqual([
      'resources=pods=17 from b1',
      'reserved=cpu=70m:memory=700Mi from b1',
      'label pool=db',
      `label ${zone}=a`,
      `label ${zone}=b`,
      'taint db:NoSchedule',
    ]);
  });

  it('inherits nothing that it states', () => {
    const text = '2c4g,zone=a,labels=pool=x,taints=x:NoSchedule,resources=pods=9,reserved=cpu=1';
    const shape = parseShape(text, [large], expect.unreachable);
    expect(shape.inherited).toEqual([]);
    expect(shape.nodeAt(0).status.allocatable).toMatchObject({ cpu: '1000m', pods: '9' });
  });

  it('warns of the pod limit of a larger node, and takes only a part of its reservation', () => {
    const warnings = [];
    const shape = parseShape('1c2g', [large], (line) => warnings.push(line));
    expect(shape.nodeAt(0).status.allocatable).toEqual({ cpu: '910m', memory: '1536Mi', pods: '58' });
    expect(warnings).toEqual([expect.stringContaining('58 pods from the larger node a1')]);
  });

  it('avoids the names of present nodes and of other shapes', () => {
    const names = new Set(['new-2c4g-7']);
    const next = () => parseShape('2c4g', [small], undefined, names).nodeAt(0).metadata.name;
    expect([next(), next()]).toEqual(['new2-2c4g-1', 'new3-2c4g-1']);
  });

  it.each([
    [6, 'aaaabc'],
    [9, 'aaaaabbcc'],
    [12, 'aaaabbbbcccc'],
  ])('puts %i nodes in the zones that need them', async (count, zones) => {
    const names = ['a1', 'a2', 'a3', 'a4', 'b1', 'c1'];
    const zonal = names.map((name) => pods(name, 3, [name], { spec: { nodeSelector: { [zone]: name[0] } } }));
    const { row, most } = await plan([nodes(...names), ...zonal], { shapes: [`${count}x4c16g`] });
    expect([
      most.unfit,
      row.nodes
        .map((each) => each.zone)
        .toSorted()
        .join(''),
    ]).toEqual([0, zones]);
  });
});
