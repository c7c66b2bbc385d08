import { runPair, type Paired } from '../scenario/remedy/pair.ts';
import type { Scenario } from '../scenario/scenario.ts';
import { simulate, simulateTwice } from '../scenario/simulation.ts';
import type { SimulationOptions } from '../scenario/simulation-options.ts';
import type { SimulationReport } from '../scenario/report.ts';
import { nodeEngine } from './node-engine.ts';

/** A report with the wall-clock duration of the run. The seed determines all other fields. */
export type TimedReport = Paired<
  SimulationReport & {
    readonly realMillis: number;
    readonly log?: readonly string[];
  }
>;

export type RunOptions = Omit<SimulationOptions, 'engine'> & {
  readonly twice?: boolean;
  readonly log?: boolean;
};

const logLinesMax = 100_000;

/**
 * Simulates one seed and measures the wall-clock time. With `twice`, it runs the seed twice and requires
 * identical results. With `log`, the report has the last lines of the log.
 */
export function runTimedSimulation(scenario: Scenario, options: RunOptions): Promise<TimedReport> {
  return runPair(scenario, (one) =>
    timeRun((each, twice) => (twice ? simulateTwice : simulate)(one, each), options),
  );
}

/** Applies the options of `runTimedSimulation` to any kind of simulation. */
export async function timeRun(
  run: (options: SimulationOptions, twice: boolean) => Promise<SimulationReport>,
  { twice = false, log = false, ...options }: RunOptions,
): Promise<TimedReport> {
  const startedAt = performance.now();
  const lines: string[] = [];
  const onLog = (line: string): void => {
    if (lines.push(line) === 2 * logLinesMax) lines.splice(0, logLinesMax);
  };
  const report = await run({ ...options, ...(log && { onLog }), engine: nodeEngine }, twice);
  const realMillis = performance.now() - startedAt;
  return {
    ...report,
    realMillis,
    ...(log && { log: lines.slice(-logLinesMax) }),
  };
}
