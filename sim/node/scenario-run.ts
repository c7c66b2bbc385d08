import type { Scenario } from '../scenario/scenario.ts';
import {
  simulate,
  simulateTwice,
  type SimulationOptions,
  type SimulationReport,
} from '../scenario/simulation.ts';
import { nodeEngine } from './node-engine.ts';

/** A run is reported with the real time it took; everything else in the report follows from the seed. */
export type TimedReport = SimulationReport & { readonly realMillis: number };

/** One seed, timed. `twice`: played twice, and the two must be the same. */
export async function timedSimulation(
  scenario: Scenario,
  { twice = false, ...options }: Omit<SimulationOptions, 'engine'> & { readonly twice?: boolean },
): Promise<TimedReport> {
  const startedAt = performance.now();
  const report = await (twice ? simulateTwice : simulate)(scenario, { ...options, engine: nodeEngine });
  return { ...report, realMillis: performance.now() - startedAt };
}
