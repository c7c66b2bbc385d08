import { isComponentScenario, type ComponentScenario } from '../swarm/component/component-scenario.ts';
import { ComponentSimulation } from '../swarm/component/simulation.ts';
import { runTwice } from '../scenario/determinism.ts';
import { runPair, type Paired } from '../scenario/remedy/pair.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { simulate, simulateTwice } from '../scenario/simulation.ts';
import type { SimulationOptions } from '../scenario/simulation-options.ts';
import type { SimulationReport } from '../scenario/report.ts';
import { componentNamed } from '../swarm/component-seeds.ts';
import { nodeEngine } from './node-engine.ts';
import { readScenarioPolicy } from './read-policy.ts';

/** A report with the wall-clock duration of the run. The seed determines all other fields. */
export type TimedReport = Paired<
  SimulationReport & {
    readonly realMillis: number;
    readonly log?: readonly string[];
  }
>;

type RunOptions = Omit<SimulationOptions, 'engine'> & {
  readonly twice?: boolean;
  readonly log?: boolean;
};

export type AnyScenario = Scenario | ComponentScenario;

const logLinesMax = 100_000;

/**
 * Simulates one seed and measures the wall-clock time. With `twice`, it runs the seed twice and requires
 * identical results. With `log`, the report has the last lines of the log.
 */
export function runTimedSimulation(scenario: AnyScenario, options: RunOptions): Promise<TimedReport> {
  return isComponentScenario(scenario)
    ? runOnce(scenario, options)
    : runPair(scenario, (one) => runOnce(one, options));
}

async function runOnce(
  scenario: AnyScenario,
  { twice = false, log = false, ...options }: RunOptions,
): Promise<TimedReport> {
  const startedAt = performance.now();
  const lines: string[] = [];
  const onLog = (line: string): void => {
    if (lines.push(line) === 2 * logLinesMax) lines.splice(0, logLinesMax);
  };
  const report = await simulateAny(scenario, twice, {
    ...options,
    ...(log && { onLog }),
    engine: nodeEngine,
  });
  const realMillis = performance.now() - startedAt;
  return {
    ...report,
    realMillis,
    ...(log && { log: lines.slice(-logLinesMax) }),
  };
}

function simulateAny(
  scenario: AnyScenario,
  twice: boolean,
  options: SimulationOptions,
): Promise<SimulationReport> {
  if (!isComponentScenario(scenario)) return (twice ? simulateTwice : simulate)(scenario, options);
  const policy =
    scenario.policy === undefined ? undefined : readScenarioPolicy(scenario.policy, process.cwd());
  const create = (each: SimulationOptions) =>
    new ComponentSimulation(componentNamed(scenario.component), scenario, { ...each, policy });
  return twice ? runTwice(create, options) : create(options).run();
}
