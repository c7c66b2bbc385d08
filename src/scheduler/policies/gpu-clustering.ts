import { nodeScoreMax, type Plugin } from '../framework.ts';
import { totalMilliLeft, wholeGpuMilli, type GpuRequest } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import { largestNode, clampScore } from './largest-node.ts';
import { scoredBy } from './policy.ts';

const quarter = nodeScoreMax / 4;

const plugin: Plugin = {
  name: 'GpuClustering',
  score({ gpu }, node) {
    if (gpu === undefined) return 0;
    const used = (quarter * (largestNode.gpuMilli - totalMilliLeft(node.gpus))) / largestNode.gpuMilli;
    return Math.trunc(clampScore(used) + quarter * rankOf(node, kindOf(gpu)));
  },
};

/**
 * Prefers nodes that run pods of the same kind: GPU-sharing, or with the same GPU count (based on Gandiva,
 * OSDI'18).
 */
export const gpuClustering = scoredBy('gpu-clustering', plugin);

/**
 * Returns 3 if the node has only pods of this kind, 2 if it also has others, 1 if it has none and 0 if it has
 * only others. Pods without GPUs are ignored.
 */
function rankOf({ entries: pods }: NodeView, kind: string): number {
  let same = false;
  let others = false;
  for (const { shape } of pods.values()) {
    if (shape.gpu === undefined) continue;
    if (kindOf(shape.gpu) === kind) same = true;
    else others = true;
  }
  if (same) return others ? 2 : 3;
  return others ? 0 : 1;
}

function kindOf({ count, milli }: GpuRequest): string {
  return count === 1 && milli < wholeGpuMilli ? 'shared' : `${count}`;
}
