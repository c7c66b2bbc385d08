import type { Sampling } from '../framework.ts';

const feasibleMin = 100;
const percentMin = 5;

/**
 * Returns the number of feasible nodes after which filtering stops (schedule_one.go: numFeasibleNodesToFind).
 */
export function feasibleNodesWanted(sampling: Sampling, nodeCount: number): number {
  if (sampling === 'all' || nodeCount < feasibleMin) return nodeCount;
  const percent = sampling === 'adaptive' ? Math.max(percentMin, 50 - Math.trunc(nodeCount / 125)) : sampling;
  return Math.max(feasibleMin, Math.trunc((nodeCount * percent) / 100));
}
