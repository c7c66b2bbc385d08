import { readScenarioPolicy } from '../runner/read-policy.ts';
import { runTimedSimulation, timeRun, type RunOptions, type TimedReport } from '../runner/scenario-run.ts';
import { runTwice } from '../scenario/determinism.ts';
import type { Scenario } from '../scenario/scenario.ts';
import type { SimulationOptions } from '../scenario/simulation-options.ts';
import { componentNamed } from '../swarm/component-seeds.ts';
import { isComponentScenario, type ComponentScenario } from '../swarm/component/component-scenario.ts';
import { ComponentSimulation } from '../swarm/component/simulation.ts';

export type AnyScenario = Scenario | ComponentScenario;

/** Like `runTimedSimulation`, but also for a component scenario. */
export function runAnyScenario(scenario: AnyScenario, options: RunOptions): Promise<TimedReport> {
  if (!isComponentScenario(scenario)) return runTimedSimulation(scenario, options);
  const policy =
    scenario.policy === undefined ? undefined : readScenarioPolicy(scenario.policy, process.cwd());
  const create = (each: SimulationOptions) =>
    new ComponentSimulation(componentNamed(scenario.component), scenario, { ...each, policy });
  return timeRun((each, twice) => (twice ? runTwice(create, each) : create(each).run()), options);
}
