import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

import { generateComponentScenario } from '../../../../sim/swarm/component/generate.ts';
import { parseComponentScenario } from '../../../../sim/swarm/component/parse-scenario.ts';
import { components } from '../../../../sim/swarm/component/registry.ts';
import { scenarioText } from '../../../../sim/scenario/scenario-text.ts';
import { loadAnyScenario } from '../../../../sim/dispatch/source.ts';
import { runAnyScenario } from '../../../../sim/dispatch/scenario-run.ts';

it.each(components)(
  '$name passes its first seeds, and a printed seed gives the same run',
  async (component) => {
    for (const seed of [1, 2, 3]) {
      const scenario = generateComponentScenario(component, seed);
      const printed = parseComponentScenario(scenarioText(scenario), 'printed.yaml')!;
      expect(printed).toEqual(scenario);
      const { violations, checkers, traceHash } = await runAnyScenario(scenario, { seed });
      expect(violations).toEqual([]);
      expect(checkers).toMatchObject({ settles: 'held', 'fresh-instance': 'held' });
      if (seed === 1) expect((await runAnyScenario(printed, { seed })).traceHash).toBe(traceHash);
    }
  },
);

it.each(components)('$name declares each action that it generates', (component) => {
  const scenarios = Array.from({ length: 40 }, (_, seed) => generateComponentScenario(component, seed));
  const steps = scenarios.flatMap(({ timeline }) => timeline);
  const byAction = new Map(steps.map((step) => [Object.keys(step).join(), step]));
  const scenario = { ...scenarios[0], timeline: [...byAction.values()], duration: '100h' };
  expect(parseComponentScenario(JSON.stringify(scenario), 'printed.json')).toEqual(scenario);
});

/** Shrunk scenarios that once failed. Each name ends with its seed. */
const found = join(import.meta.dirname, '../../found-components');

it.each(readdirSync(found))('%s passes', async (name) => {
  const seed = Number(/(\d+)\.yaml$/.exec(name)![1]);
  const scenario = loadAnyScenario({ type: 'file', file: join(found, name) }, seed);
  expect((await runAnyScenario(scenario, { seed })).violations).toEqual([]);
});
