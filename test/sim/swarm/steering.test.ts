import { describe, expect, it } from 'vitest';

import { RandomStreams } from '../../../sim/engine/core/random-streams.ts';
import { seedsIn } from '../../../sim/runner/seeds.ts';
import { Steering } from '../../../sim/swarm/steering.ts';

/** A tenth of the scenarios have a `wipe` step. */
function generate(seed: number) {
  const random = new RandomStreams(seed).stream('test');
  const actions = [
    ['wipe', 0.1],
    ['cut', 0.5],
    ['crash', 0.5],
  ].filter(([, share]) => random.chance(share));
  return {
    name: `s${seed}`,
    cluster: { store: 3 },
    timeline: actions.map(([action]) => ({ at: `${random.integer(9000)}ms`, [action]: 'leader' })),
  };
}

/** Returns the scenarios of a sweep in which each action reaches a probe of its own. */
function steeredScenarios(runs: number) {
  const steering = new Steering(seedsIn({ from: 1, to: Infinity, index: 0, of: 1 }), generate);
  return Array.from({ length: runs }, () => {
    const seed = steering.next();
    const scenario = generate(seed);
    const probes = Object.fromEntries(scenario.timeline.map((step) => [Object.keys(step)[1], 1]));
    steering.record(seed, { probes, points: {}, branches: {} });
    return scenario;
  });
}

describe('coverage steering', () => {
  const scenarios = steeredScenarios(600);
  const shareOf = (matches) => scenarios.filter(matches).length / scenarios.length;

  it('runs scenarios that reach a rare probe more often', () => {
    expect(shareOf(({ timeline }) => timeline.some((step) => 'wipe' in step))).toBeGreaterThan(0.18);
  });

  it('repeats no seed', () => {
    expect(new Set(scenarios.map(({ name }) => name)).size).toBe(600);
  });
});
