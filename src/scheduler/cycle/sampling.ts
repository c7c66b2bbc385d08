import { defineLimit } from '../../base/limits.ts';
import type { Sampling } from '../framework.ts';

const minFeasibleNodesToFind = defineLimit('scheduler.sampled-nodes', 100, [1, 3]);
const minFeasibleNodesPercentage = 5;

/**
 * Returns the number of feasible nodes after which filtering stops (schedule_one.go: numFeasibleNodesToFind).
 */
export function numFeasibleNodesToFind(sampling: Sampling, nodeCount: number): number {
  if (sampling === 'all' || nodeCount < minFeasibleNodesToFind.value) return nodeCount;
  const percent =
    sampling === 'adaptive'
      ? Math.max(minFeasibleNodesPercentage, 50 - Math.trunc(nodeCount / 125))
      : sampling;
  return Math.max(minFeasibleNodesToFind.value, Math.trunc((nodeCount * percent) / 100));
}
