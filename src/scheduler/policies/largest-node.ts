import { nodeScoreMax } from '../framework.ts';

/**
 * The largest node in the FGD paper's cluster. DotProduct, BestFit and GpuClustering normalize all amounts by
 * it.
 */
export const largestNode = { milliCpu: 128_000, gpuMilli: 8000 };

/** Rounds a score down and clamps it to the valid range, which nodes larger than `largestNode` can exceed. */
export function clampScore(score: number): number {
  return Math.trunc(Math.min(nodeScoreMax, Math.max(0, score)));
}
