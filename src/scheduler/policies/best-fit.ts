import { milliCpuLeft } from './fragmentation.ts';
import { nodeScoreMax, type Plugin } from '../framework.ts';
import { totalMilliLeft } from '../state/gpus.ts';
import { largestNode, clampScore } from './largest-node.ts';
import { scoredBy } from './policy.ts';

const plugin: Plugin = {
  name: 'BestFit',
  score({ requests, gpu }, node) {
    const gpuRequested = gpu === undefined ? 0 : gpu.count * gpu.milli;
    const cpu = (milliCpuLeft(node) - requests.milliCpu) / largestNode.milliCpu;
    const gpus = (totalMilliLeft(node.gpus) - gpuRequested) / largestNode.gpuMilli;
    return clampScore((1 - (cpu * 0.5 + gpus * 0.5)) * nodeScoreMax);
  },
};

/** Prefers the node that would have the least CPU and GPU left (ATC'23, section 5, based on Protean). */
export const bestFit = scoredBy('best-fit', plugin);
