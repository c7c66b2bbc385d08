import type { Violation } from '../../../sim/cluster/observations.ts';
import type { SimulationReport } from '../../../sim/scenario/report.ts';

export function describeFailure({ scenario, seed, violations }: SimulationReport): string {
  const [first] = violations;
  return `${scenario}, seed ${seed}: ${first?.checker ?? 'nothing'}: ${first?.message ?? ''}`;
}

/** Reports whether a violation shows that the cluster will not settle. */
export function isStall({ checker }: Violation): boolean {
  return ['no-stalls', 'cluster-converges', 'no-hot-loop'].includes(checker);
}
