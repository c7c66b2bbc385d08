import { fields, type Decoder } from '../config/decoders.ts';
import { nodeScoreMax, type Plugin } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import { amountOf, cpuAndMemory, resourceSpecs, resourceUse, type ResourceSpec } from './resources.ts';

export interface NodeResourcesBalancedAllocationArgs {
  readonly resources?: readonly ResourceSpec[];
}

export const nodeResourcesBalancedAllocationArgs: Decoder<NodeResourcesBalancedAllocationArgs> = fields({
  resources: resourceSpecs,
});

/**
 * Prefers nodes whose resource usage the pod would make more balanced. The score is from 50 to 100, and 75 if
 * the balance is unchanged (balanced_allocation.go).
 */
export function nodeResourcesBalancedAllocation({
  resources = cpuAndMemory,
}: NodeResourcesBalancedAllocationArgs = {}): Plugin {
  const scoreWith =
    (combine: (withPod: number, without: number) => number) =>
    (pod: PodShape, node: NodeView): number => {
      // Otherwise, all pods without requests would go to the most balanced node (kubernetes#129138).
      if (resources.every(({ name }) => amountOf(pod.requests, name) === 0)) return 0;
      const { allocatable, requested } = node;
      if (resources === cpuAndMemory && allocatable.milliCpu > 0 && allocatable.memoryBytes > 0) {
        // The common case needs no arrays.
        const { milliCpu, memoryBytes } = pod.requests;
        return combine(
          pairBalance(
            (requested.milliCpu + milliCpu) / allocatable.milliCpu,
            (requested.memoryBytes + memoryBytes) / allocatable.memoryBytes,
          ),
          pairBalance(
            requested.milliCpu / allocatable.milliCpu,
            requested.memoryBytes / allocatable.memoryBytes,
          ),
        );
      }
      const withPod: number[] = [];
      const without: number[] = [];
      for (const { name } of resources) {
        const use = resourceUse(pod, node, name, false);
        if (use === undefined) continue;
        withPod.push(Math.min(1, (use.used + use.podRequest) / use.capacity));
        without.push(Math.min(1, use.used / use.capacity));
      }
      return combine(balanceScore(withPod), balanceScore(without));
    };
  return {
    name: 'NodeResourcesBalancedAllocation',
    reads: 'resources',
    score: scoreWith(improvementScore),
    // Before kubernetes#135573, the score was the node's balance with the pod.
    olderScore: { lastMinor: 35, score: scoreWith((withPod) => withPod) },
  };
}

function improvementScore(withPod: number, without: number): number {
  const half = nodeScoreMax / 2;
  return half + Math.trunc((half + withPod - without) / 2);
}

/** Equals `balanceScore` of two fractions. */
function pairBalance(a: number, b: number): number {
  return Math.trunc((1 - Math.abs((Math.min(1, a) - Math.min(1, b)) / 2)) * nodeScoreMax);
}

/** Returns 100 minus the standard deviation in percent, which is from 50 to 100. */
function balanceScore(fractions: readonly number[]): number {
  return Math.trunc((1 - standardDeviation(fractions)) * nodeScoreMax);
}

function standardDeviation(values: readonly number[]): number {
  if (values.length < 2) return 0;
  // This shortcut differs from the general formula in the last bit, which matters because scores are
  // truncated.
  if (values.length === 2) return Math.abs((values[0]! - values[1]!) / 2);
  let sum = 0;
  for (const value of values) sum += value;
  const mean = sum / values.length;
  let squares = 0;
  for (const value of values) squares += (value - mean) * (value - mean);
  return Math.sqrt(squares / values.length);
}
