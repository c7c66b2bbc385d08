import { nodeScoreMax, type Plugin } from '../framework.ts';
import { totalMilliLeft, wholeGpuMilli, type GpuRequest } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import { largestNode, limitedScore } from './largest-node.ts';
import { scoredBy } from './policy.ts';

const quarter = nodeScoreMax / 4;

const plugin: Plugin = {
  name: 'GpuClustering',
  score({ gpu }, node) {
    if (gpu === undefined) return 0;
    const used = (quarter * (largestNode.gpuMilli - totalMilliLeft(node.gpus))) / largestNode.gpuMilli;
    return Math.trunc(limitedScore(used) + quarter * rankOf(node, kindOf(gpu)));
  },
};

/** Nodes that have pods of the same kind: that share a GPU, or want as many (after Gandiva, OSDI'18). */
export const gpuClustering = scoredBy('gpu-clustering', plugin);

/** 3: the node has pods of this kind only; 2: others too; 1: none at all; 0: others only. Without GPUs is no kind. */
function rankOf({ pods }: NodeView, kind: string): number {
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
