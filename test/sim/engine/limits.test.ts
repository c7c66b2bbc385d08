import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { isOutsideCluster, needsRealHost } from '../../../bench/coverage/real-host-code.ts';
import { limits } from '../../../sim/cluster/limits.ts';
import { RandomStreams } from '../../../sim/engine/core/random-streams.ts';
import { World } from '../../../sim/engine/world.ts';
import { readScenario } from '../../../sim/runner/source.ts';
import { simulate } from '../../../sim/scenario/simulation.ts';
import { shrink } from '../../../sim/search/shrink/shrink.ts';
import { generateEnvironment } from '../../../sim/swarm/environment.ts';
import { sliceUnits } from '../../../src/etcd/member/slice-pacer.ts';
import { engine } from './engine.ts';

const scenarioWith = (values: Record<string, number>) => ({
  name: 'limits',
  cluster: { store: 1, limits: values },
  workload: { kv: { clients: 2, keys: 8, mix: { range: 5 } } },
  expect: { always: ['linearizable'] },
  duration: '2s',
});
const parse = (values: Record<string, number>) =>
  readScenario(JSON.stringify(scenarioWith(values)), 'limits.yaml', '.');

describe('limits', () => {
  // Otherwise a seed's scenario would depend on the modules that a command happens to load.
  it('of all sources are known to the simulator, under the name of their component', () => {
    const declared = readdirSync('src', { recursive: true, encoding: 'utf8' })
      .filter((path) => path.endsWith('.ts'))
      .flatMap((path) =>
        [...readFileSync(`src/${path}`, 'utf8').matchAll(/defineLimit\(\s*'[^.]*([^']*)/g)].map(
          ([, rest]) => `${path.split('/')[0]}${rest}`,
        ),
      );
    // These are settings of a real cluster, so the simulator declares them.
    const ranges = ['apiserver.node-ports', 'apiserver.service-address-bits'];
    expect(limits.map(({ name }) => name)).toEqual([...declared, ...ranges].toSorted());
  });

  it('include every constant of simulated code that is named like the bound of a queue, cache, batch or retry', () => {
    const bound =
      /^(?:export )?const (\w*(?:cached?|queued?|batch|slice|waiting|pending|concurrent|buffered)(?!s\w{3} |\w*millis)\w*|\w*attempts)max = \d/gim;
    const fixed = readdirSync('src', { recursive: true, encoding: 'utf8' })
      .map((path) => `src/${path}`)
      .filter((path) => path.endsWith('.ts') && !isOutsideCluster(path) && !needsRealHost(path))
      .flatMap((path) =>
        [...readFileSync(path, 'utf8').matchAll(bound)].map(([, name]) => `${path} ${name}Max`),
      );
    expect(fixed.toSorted(), 'declare a new bound with defineLimit').toEqual([
      'src/api/cel/regex.ts cachedStepsMax', // The cache outlives a run.
      'src/dns/dns-server.ts portAttemptsMax', // Only UDP needs another attempt.
      'src/etcd/membership/joining.ts attemptsMax', // A timeout that users rely on.
      'src/kubelet/devices/device-plugin.ts connectAttemptsMax', // A timeout that plugins rely on.
      'src/wal/wal.ts walPendingBytesMax', // An assertion.
    ]);
  });

  it('are each generated within their range, and left alone by some seeds', () => {
    const generated = Array.from(
      { length: 160 },
      (_, seed) => generateEnvironment(new RandomStreams(seed), { isStoreOnly: seed >= 80 }).limits,
    );
    expect(generated).toContain(undefined);
    for (const { name, searched } of limits) {
      const values = generated.flatMap((each) => each?.[name] ?? []);
      expect(values.length, name).toBeGreaterThan(0);
      expect(values.filter((value) => value < searched[0] || value > searched[1])).toEqual([]);
    }
  });

  it.each([
    ['drains microtasks', engine],
    ['uses macrotasks', { macrotask: engine.macrotask }],
  ])('apply only to their own world if the engine %s', async (_, selected) => {
    const seen = [7, 9, undefined].map(async (value) => {
      const world = new World({
        seed: 1,
        engine: selected,
        loop: { limits: value && { [sliceUnits.name]: value } },
      });
      const values = new Set<number>();
      world.addHost('a').boot(async ({ clock }) => {
        while (await clock.sleep(1)) values.add(sliceUnits.value);
      });
      await world.run({ forMillis: value ?? 3 });
      return [...values];
    });
    expect(await Promise.all(seen)).toEqual([[7], [9], [sliceUnits.production]]);
    expect(sliceUnits.value).toBe(sliceUnits.production);
  });

  it('of a scenario change its run, and no later one', async () => {
    const before = await simulate(parse({}), { seed: 1, engine });
    const sliced = await simulate(parse({ 'etcd.slice-units': 2 }), { seed: 1, engine });
    expect(sliced.violations).toEqual([]);
    expect(sliced.events).toBeGreaterThan(before.events);
    expect(await simulate(parse({}), { seed: 1, engine })).toEqual(before);
  });

  it('are rejected or reported if they cannot take effect', () => {
    expect(() => parse({ 'etcd.slice-unit': 2 })).toThrow('etcd.slice-units');
    expect(() => parse({ 'etcd.slice-units': 0 })).toThrow('from 2 to 4000');
    expect(parse({ 'client.list-page-objects': 2 }).notices.join()).toContain('has no effect');
  });

  it('are shrunk to those that a failure needs', async () => {
    const { scenario } = await shrink(
      scenarioWith({ a: 1, b: 2, c: 3, d: 4 }),
      async ({ cluster }) => cluster.limits?.['c'] === 3,
      { runsMax: 100 },
    );
    expect(scenario.cluster.limits).toEqual({ c: 3 });
  });
});
