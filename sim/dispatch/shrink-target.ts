import { shrinkTargetOf, type ShrinkTarget } from '../runner/shrink-to-file.ts';
import type { Shrinkable } from '../search/shrink/shrink.ts';
import type { ComponentScenario } from '../swarm/component/component-scenario.ts';
import { runAnyScenario } from './scenario-run.ts';
import { loadComponentScenario, rebaseComponent, scenarioSourceOf, type AnySource } from './source.ts';

/** Like `shrinkTargetOf`, but also for a component scenario. */
export function anyShrinkTargetOf(source: AnySource, seed: number): ShrinkTarget<Shrinkable> {
  const original = loadComponentScenario(source, seed);
  if (original === undefined) return shrinkTargetOf(scenarioSourceOf(source), seed);
  const target: ShrinkTarget<ComponentScenario> = {
    original,
    run: (scenario) => runAnyScenario(scenario, { seed }),
    rebase: (scenario, directory) => rebaseComponent(scenario, process.cwd(), directory),
  };
  return target;
}
