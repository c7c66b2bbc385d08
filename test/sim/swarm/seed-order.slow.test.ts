import { expect, it } from 'vitest';

import { components } from '../../../sim/swarm/component/registry.ts';
import { orderSeeds } from '../../../sim/swarm/runner/seed-order.ts';
import { componentKinds, otherComponents, scenarioKinds } from '../../../sim/swarm/runner/search-shares.ts';
import { scopeOf } from '../../../sim/swarm/scopes.ts';
import { chooseFirstSeed, parseSeeds } from '../../../sim/runner/seeds.ts';
import { componentOf } from '../../../sim/swarm/component-seeds.ts';
import { loadAnyScenario, selectSource } from '../../../sim/dispatch/source.ts';

/** Returns the seeds in the order of their starts. With several threads, runs finish in another order. */
async function search(selection, count, resultOf, { threads = 1, shard = '0/1' } = {}) {
  const order = orderSeeds({ type: 'swarm', ...selection }, parseSeeds(undefined, shard, 4711));
  const started = [];
  const work = async (_, thread) => {
    for await (const { seed, record } of order) {
      // Another thread may be waiting for this result.
      if (started.length === count) return record();
      started.push(seed);
      for (let i = (thread * seed) % 300; i > 0; i--) await Promise.resolve();
      record({ events: 0, probes: {}, points: {}, branches: {}, ...resultOf(seed) });
    }
  };
  await Promise.all(Array.from({ length: threads }, work));
  return started;
}

const varied = (seed) => ({ events: 500 * (seed % 7), probes: { [`p${seed % 5}`]: 1 } });

it.each([
  [{}, 300],
  [{ scope: 'store' }, 60],
  [{ scope: 'component' }, 300],
])('chooses the seeds of %j by their results, whenever the runs finish', async (selection, count) => {
  const alone = await search(selection, count, varied);
  expect(await search(selection, count, varied, { threads: 40 })).toEqual(alone);
  expect(await search(selection, count, () => ({}))).not.toEqual(alone);
});

it('divides the events between components by weight, whatever a seed costs', async () => {
  const eventsOf = (seed) => 1000 * (1 + ((seed % components.length) % 4));
  const seeds = await search({ scope: 'component' }, 15_000, (seed) => ({ events: eventsOf(seed) }));
  const shares = components.flatMap(({ name, weight = 1 }, i) =>
    name in componentKinds
      ? []
      : (seeds.filter((seed) => seed % components.length === i).length * eventsOf(i)) / weight,
  );
  expect(Math.max(...shares) / Math.min(...shares)).toBeLessThan(1.3);
});

function kindOf(seed) {
  const component = componentOf({}, seed);
  if (component !== undefined) return componentKinds[component.name] ?? otherComponents;
  return scenarioKinds[scopeOf(seed)];
}

const usual = (seed) => ({ events: kindOf(seed).usualEvents });

it('gives each kind of seed its share of the time, and starts with the store', async () => {
  const kinds = [...Object.values(scenarioKinds), ...Object.values(componentKinds), otherComponents];
  const seeds = await search({}, 3000, usual);
  const microsOf = (kind, some) =>
    some.filter((seed) => kindOf(seed) === kind).length * (kind.usualEvents + 50) * kind.eventMicros;
  const perShare = kinds.map((kind) => microsOf(kind, seeds) / kind.share);
  expect(Math.max(...perShare) / Math.min(...perShare)).toBeLessThan(1.3);
  // These seeds take about five seconds.
  const first = kinds.map((kind) => microsOf(kind, seeds.slice(0, 30)));
  expect(microsOf(scenarioKinds.store, seeds.slice(0, 30))).toBeGreaterThan(
    first.reduce((a, b) => a + b) / 2,
  );
});

it('runs every scope and component, with distinct seeds in each shard', async () => {
  const seeds = [];
  for (const shard of ['0/2', '1/2']) seeds.push(...(await search({}, 1000, usual, { shard })));
  const chosen = seeds.flatMap((seed) => componentOf({}, seed) ?? []);
  expect([new Set(seeds).size, new Set(chosen).size]).toEqual([2000, components.length]);
  expect(new Set(seeds.filter((seed) => seed < 1e6).map(scopeOf))).toEqual(new Set(['store', 'cluster']));
  const named = selectSource(undefined, { swarm: true, component: chosen[0].name });
  const seed = seeds.find((one) => componentOf({}, one));
  expect(loadAnyScenario(named, seed)).toEqual(loadAnyScenario({ type: 'swarm' }, seed));
});

it('starts only a timed search at a fresh seed', () => {
  expect(chooseFirstSeed({ minutes: '1' })).not.toBe(chooseFirstSeed({ minutes: '1' }));
  expect(chooseFirstSeed({ minutes: '1', firstSeed: '0' })).toBe(0);
  expect(chooseFirstSeed({ minutes: '1', seeds: '1..2' })).toBeUndefined();
  expect(() => chooseFirstSeed({ firstSeed: '7' })).toThrow('requires --minutes');
  expect(() => chooseFirstSeed({ minutes: '1', firstSeed: '1000000000000' })).toThrow('--first-seed');
});
