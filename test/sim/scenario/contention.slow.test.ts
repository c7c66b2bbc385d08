import { expect, it } from 'vitest';

import { readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

const ranges = `
name: ranges
cluster: {store: 1}
workload: {kv: {clients: 3, keys: 30, mix: {scan: 5, batch: 5, delete-range: 5}}}
expect: {always: [linearizable]}
duration: 3s`;

it('checks range deletions against the keys that they must delete', async () => {
  const scenario = readScenario(ranges, 'ranges.yaml', '.');
  expect((await simulate(scenario, { seed: 1, engine })).violations).toEqual([]);
  const withoutRangeEnd = (etcd) => {
    const deleteRange = etcd.deleteRange.bind(etcd);
    return Object.assign(etcd, { deleteRange: ({ key, prevKv }) => deleteRange({ key, prevKv }) });
  };
  const { violations } = await simulate(scenario, { seed: 1, engine, storeClient: withoutRangeEnd });
  expect(violations).toMatchObject([{ message: expect.stringContaining('deleted 0 keys instead of 1') }]);
});

const contention = `
name: contention
cluster: {servers: 1, agents: 0}
workload: {api: {writers: 1, pause: 100ms, race: {clients: 4, admission: true}}}
expect: {always: [no-lost-update]}
duration: 10s`;

it('increments and recreates contended objects through a mutating webhook', async () => {
  const maps = [];
  const recorder = {
    name: 'maps',
    factTypes: ['object-changed'],
    observe: ({ object }) => void (object.metadata.name === 'raced-0' && maps.push(object)),
  };
  const scenario = readScenario(contention, 'contention.yaml', '.');
  expect(await simulate(scenario, { seed: 1, engine, recorders: [recorder] })).toMatchObject({
    violations: [],
    checkers: { 'no-lost-update': 'held' },
  });
  expect(new Set(maps.map(({ metadata }) => metadata.uid)).size).toBeGreaterThan(1);
  expect(maps.some(({ data }) => data.review !== undefined && data.count !== '1')).toBe(true);
});
