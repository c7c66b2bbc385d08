import { fields, type Decoder } from '../config/decoders.ts';
import { nodeScoreMax, type Plugin } from '../framework.ts';
import { amountOf, cpuAndMemory, resourceSpecs, resourceUse, type ResourceSpec } from './resources.ts';

export interface NodeResourcesBalancedAllocationArgs {
  readonly resources?: readonly ResourceSpec[];
}

export const nodeResourcesBalancedAllocationArgs: Decoder<NodeResourcesBalancedAllocationArgs> = fields({
  resources: resourceSpecs,
});

/**
 * Prefers nodes whose resources would be used more evenly with the pod than they are without it: 75 if it makes no
 * difference, 50 to 100 otherwise (balanced_allocation.go).
 */
export function nodeResourcesBalancedAllocation({
  resources = cpuAndMemory,
}: NodeResourcesBalancedAllocationArgs = {}): Plugin {
  return {
    name: 'NodeResourcesBalancedAllocation',
    score(pod, node) {
      // Else all pods that ask for nothing would go to the one node that is most even (kubernetes#129138).
      if (resources.every(({ name }) => amountOf(pod.requests, name) === 0)) return 0;
      const withPod: number[] = [];
      const without: number[] = [];
      for (const { name } of resources) {
        const use = resourceUse(pod, node, name, false);
        if (use === undefined) continue;
        withPod.push(Math.min(1, (use.used + use.asked) / use.capacity));
        without.push(Math.min(1, use.used / use.capacity));
      }
      const half = nodeScoreMax / 2;
      return half + Math.trunc((half + evenness(withPod) - evenness(without)) / 2);
    },
  };
}

/** 100 less the standard deviation, in per cent: 50 to 100. */
function evenness(fractions: readonly number[]): number {
  return Math.trunc((1 - standardDeviation(fractions)) * nodeScoreMax);
}

function standardDeviation(values: readonly number[]): number {
  if (values.length < 2) return 0;
  // Simpler, and not the same to the last bit: scores are cut off there.
  if (values.length === 2) return Math.abs((values[0]! - values[1]!) / 2);
  let sum = 0;
  for (const value of values) sum += value;
  const mean = sum / values.length;
  let squares = 0;
  for (const value of values) squares += (value - mean) * (value - mean);
  return Math.sqrt(squares / values.length);
}
