import type { Scenario } from '../scenario/scenario.ts';
import { simulate, simulateTwice } from '../scenario/simulation.ts';
import type { SimulationOptions } from '../scenario/simulation-options.ts';
import type { SimulationReport } from '../scenario/report.ts';
import { nodeEngine } from './node-engine.ts';

/** A report with the wall-clock duration of the run. The seed determines all other fields. */
export type TimedReport = SimulationReport & { readonly realMillis: number };

/**
 * Simulates one seed and measures the wall-clock time. With `twice`, it runs the seed twice and requires
 * identical results.
 */
export async function runTimedSimulation(
  scenario: Scenario,
  { twice = false, ...options }: Omit<SimulationOptions, 'engine'> & { readonly twice?: boolean },
): Promise<TimedReport> {
  const startedAt = performance.now();
  const report = await (twice ? simulateTwice : simulate)(scenario, { ...options, engine: nodeEngine });
  return { ...report, realMillis: performance.now() - startedAt };
}
