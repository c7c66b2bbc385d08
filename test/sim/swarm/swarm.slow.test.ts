import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import type { Scenario } from '../../../sim/scenario/scenario.ts';
import { simulate, simulateTwice } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';
import { timingOf } from '../../../src/cluster/timing.ts';
import { generateScenario } from '../../../sim/swarm/scopes.ts';
import { generateSwarmScenario } from '../../../sim/swarm/generate-scenario.ts';
import { scenarioText } from '../../../sim/scenario/scenario-text.ts';

function scenarioOf(seed: number): Scenario {
  const parsed = parseScenario(scenarioText(generateScenario(seed, 'store')), `swarm-${seed}.yaml`, () => {
    throw new Error('a generated scenario must not read files');
  });
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

describe('the swarm', () => {
  it('generates valid scenario files deterministically', () => {
    for (let seed = 1; seed <= 300; seed++) {
      expect(scenarioOf(seed).timeline.length).toBe(generateSwarmScenario(seed).timeline!.length);
      expect(scenarioText(generateSwarmScenario(seed))).toBe(scenarioText(generateSwarmScenario(seed)));
    }
  });

  it('generates all cluster sizes, and both short and long timelines', () => {
    const generated = Array.from({ length: 100 }, (_, i) => generateSwarmScenario(i + 1));
    expect([...new Set(generated.map(({ cluster }) => cluster.store))].toSorted()).toEqual([1, 2, 3, 4, 5]);
    const counts = generated.map(({ timeline }) => timeline!.length);
    expect(Math.min(...counts)).toBeLessThan(10);
    expect(Math.max(...counts)).toBeGreaterThan(60);
  });

  it('turns off PreVote and CheckQuorum, and expects a faulty minority to be tolerated only with both', () => {
    const generated = Array.from({ length: 300 }, (_, i) => generateSwarmScenario(i + 1));
    const optionsOf = ({ cluster: { raft } }) =>
      `${raft['pre-vote'] ?? true} ${raft['check-quorum'] ?? true}`;
    expect(new Set(generated.map(optionsOf)).size).toBe(4);
    const strict = generated.filter((one) => one.expect['faulty-minority'] ?? one.expect['hung-disk']);
    expect(new Set(strict.map(optionsOf))).toEqual(new Set(['true true']));
  });

  it('includes the Raft timing that ships', () => {
    const timings = Array.from({ length: 20 }, (_, i) => scenarioOf(i + 1).cluster.settings);
    expect(timings).toContainEqual(expect.objectContaining(timingOf.default.store));
  });

  for (const seed of [1, 2, 3, 4, 5]) {
    it(`passes deterministically with seed ${seed}`, async () => {
      const scenario = scenarioOf(seed);
      const report = await simulateTwice(scenario, { seed, engine });
      expect(report).toMatchObject({ verdict: 'passed', violations: [] });
    });
  }

  it('diverges after a reseed and is identical before it', async () => {
    const scenario = scenarioOf(1);
    const logs = await Promise.all(
      [7, 8].map(async (continuation) => {
        const lines: string[] = [];
        await simulate(scenario, {
          seed: 1,
          engine,
          reseed: { atMillis: 3000, seed: continuation },
          onLog: (line) => lines.push(line),
        });
        return lines;
      }),
    );
    const past = logs.map((lines) => lines.filter((line) => Number.parseFloat(line) < 3));
    expect(past[0]).toEqual(past[1]);
    expect(logs[0]).not.toEqual(logs[1]);
  });
});
