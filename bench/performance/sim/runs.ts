import type { SimulationReport } from '../../../sim/scenario/report.ts';

export function describeFailure({ scenario, seed, violations }: SimulationReport): string {
  const [first] = violations;
  return `${scenario}, seed ${seed}: ${first?.checker ?? 'nothing'}: ${first?.message ?? ''}`;
}

export function residentMegabytes(): number {
  return process.memoryUsage().rss / 1e6;
}
