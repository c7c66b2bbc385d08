import { milliCpuLeft } from './fragmentation.ts';
import { nodeScoreMax, type Plugin } from '../framework.ts';
import { totalMilliLeft } from '../state/gpus.ts';
import { largestNode, clampScore } from './largest-node.ts';
import { scoredBy } from './policy.ts';

const plugin: Plugin = {
  name: 'DotProduct',
  score({ requests, gpu }, node) {
    const gpuRequested = gpu === undefined ? 0 : gpu.count * gpu.milli;
    const cpu = (milliCpuLeft(node) / largestNode.milliCpu) * (requests.milliCpu / largestNode.milliCpu);
    const gpus = (totalMilliLeft(node.gpus) / largestNode.gpuMilli) * (gpuRequested / largestNode.gpuMilli);
    return clampScore((1 - (cpu + gpus) / 2) * nodeScoreMax);
  },
};

/**
 * Prefers the node with the smallest dot product of its free resources and the pod's request (based on
 * Tetris, SIGCOMM'14).
 */
export const dotProduct = scoredBy('dot-product', plugin);
