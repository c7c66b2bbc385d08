import { describe, expect, it } from 'vitest';

import type { RawScenario } from '../../../sim/scenario/raw-scenario.ts';
import { shrink } from '../../../sim/search/shrink/shrink.ts';
import { generateSwarmScenario } from '../../../sim/swarm/generate-scenario.ts';

/** Returns a predicate that fails whenever the timeline contains these actions. */
function needs(...names: readonly string[]): (scenario: RawScenario) => Promise<boolean> {
  return ({ timeline = [] }) => Promise.resolve(names.every((name) => timeline.some((step) => name in step)));
}

function withSteps(seedFrom: number, ...names: readonly string[]): RawScenario {
  for (let seed = seedFrom; ; seed++) {
    const generated = generateSwarmScenario(seed);
    if (names.every((name) => generated.timeline!.some((step) => name in step))) return generated;
  }
}

describe('shrinking', () => {
  it('keeps the steps that the failure needs and simplifies everything else', async () => {
    const { scenario, minimal } = await shrink(withSteps(1, 'kill', 'pause'), needs('kill', 'pause'), {
      runsMax: 1000,
    });
    expect(minimal).toBe(true);
    expect(scenario.timeline).toHaveLength(2);
    expect(scenario.workload?.kv).toMatchObject({ clients: 1, keys: 1 });
    expect(Object.keys(scenario.cluster)).toEqual(['store']);
    expect(Number.parseFloat(scenario.duration)).toBeLessThan(500);
  });

  it('returns the smallest scenario so far when it reaches runsMax', async () => {
    const original = withSteps(1, 'kill');
    const { scenario, runs, minimal } = await shrink(original, needs('kill'), { runsMax: 5 });
    expect({ runs, minimal }).toEqual({ runs: 5, minimal: false });
    expect(scenario.timeline!.length).toBeLessThanOrEqual(original.timeline!.length);
    expect(await needs('kill')(scenario)).toBe(true);
  });

  it('removes objects and hosts of a cluster, unless they must be kept', async () => {
    const cluster = {
      name: 'cluster',
      cluster: { servers: 3, agents: [{ count: 2, zone: 'a' }, { zone: 'b' }] },
      objects: ['a', 'b', 'c'].map((name) => ({ file: name })),
      behaviours: [{ image: 'nginx' }],
      expect: {},
      duration: '250ms',
    };
    const needsB = ({ objects }) => Promise.resolve(objects.some(({ file }) => file === 'b'));
    expect((await shrink(cluster, needsB, { runsMax: 100 })).scenario).toEqual({
      ...cluster,
      cluster: { servers: 1, agents: [{ count: 1, zone: 'a' }] },
      objects: [{ file: 'b' }],
      behaviours: [],
    });
    expect((await shrink(cluster, needsB, { runsMax: 100, keepsCluster: true })).scenario).toEqual(cluster);
  });

  it('keeps members that steps refer to', async () => {
    const five = {
      ...generateSwarmScenario(1),
      cluster: { store: 5 },
      timeline: [{ at: '1s', crash: 'server-5' }],
    };
    const { scenario } = await shrink(five, needs('crash'), { runsMax: 100 });
    expect(scenario.cluster.store).toBe(5);
  });

  it('is deterministic and reports every run', async () => {
    const reported: number[] = [];
    const options = { runsMax: 300, tried: (_: RawScenario, runs: number) => reported.push(runs) };
    const first = await shrink(withSteps(3, 'cut'), needs('cut'), options);
    expect(reported).toEqual(Array.from({ length: first.runs }, (_, i) => i + 1));
    expect(await shrink(withSteps(3, 'cut'), needs('cut'), { runsMax: 300 })).toEqual(first);
  });
});
