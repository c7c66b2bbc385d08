import { fragmentation, milliCpuLeft, nodeFragmentation } from './fragmentation.ts';
import { nodeScoreMax, type Plugin } from '../framework.ts';
import { tightestDevices, wholeGpuMilli } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import type { TypicalPod } from './typical-pods.ts';
import { scoredBy } from './policy.ts';

const oneGpu = { count: 1, milli: wholeGpuMilli, models: [] };

/**
 * The default expected workload: the mix of the paper's production cluster (table 1), with typical CPU
 * requests.
 */
const productionMix: readonly TypicalPod[] = [
  { share: 0.48, milliCpu: 11_400, gpu: oneGpu },
  { share: 0.378, milliCpu: 4000, gpu: { ...oneGpu, milli: 470 } },
  { share: 0.133, milliCpu: 12_500, gpu: undefined },
  { share: 0.005, milliCpu: 88_000, gpu: { ...oneGpu, count: 8 } },
  { share: 0.002, milliCpu: 16_200, gpu: { ...oneGpu, count: 2 } },
  { share: 0.002, milliCpu: 32_200, gpu: { ...oneGpu, count: 4 } },
];

/**
 * Fragmentation gradient descent (Weng et al., "Beware of Fragmentation", ATC'23). Selects the node and GPU
 * on which the pod makes the least free GPU capacity unusable for the expected workload.
 */
function fragmentationGradientDescent(typicalPods: readonly TypicalPod[]): Plugin {
  // A node's current fragmentation is the same for all shapes, so cache it by generation.
  const cache = new WeakMap<NodeView, { readonly generation: number; readonly before: number }>();
  const best = (pod: PodShape, node: NodeView): Placement => {
    const { generation } = node;
    let cached = cache.get(node);
    if (cached?.generation !== generation) {
      cached = { generation, before: nodeFragmentation(node, typicalPods) };
      cache.set(node, cached);
    }
    return bestOn(node, pod, cached.before, typicalPods);
  };
  return {
    name: 'FragmentationGradientDescent',
    score: (pod, node) => best(pod, node).score,
    devices: (pod, node) => best(pod, node).devices,
    expecting: fragmentationGradientDescent,
  };
}

export const fgd = scoredBy('fgd', fragmentationGradientDescent(productionMix));

interface Placement {
  readonly score: number;
  readonly devices: readonly number[];
}

/**
 * Returns the best placement on a node. A GPU-sharing pod tries each device. Whole GPUs are interchangeable.
 */
function bestOn(
  node: NodeView,
  pod: PodShape,
  before: number,
  typicalPods: readonly TypicalPod[],
): Placement {
  const { gpu } = pod;
  const scoreOn = (devices: readonly number[]): number => {
    const milliLeft = [...node.gpus.milliLeft];
    for (const device of devices) milliLeft[device]! -= gpu?.milli ?? 0;
    const milliCpu = milliCpuLeft(node) - pod.requests.milliCpu;
    const after = fragmentation(milliCpu, { model: node.gpus.model, milliLeft }, typicalPods);
    return Math.trunc(sigmoid((before - after) / wholeGpuMilli) * nodeScoreMax);
  };
  if (gpu === undefined || gpu.count > 1 || gpu.milli === wholeGpuMilli) {
    const devices = gpu === undefined ? [] : tightestDevices(gpu, node.gpus);
    return { score: scoreOn(devices), devices };
  }
  let chosen: Placement | undefined;
  const { milliLeft } = node.gpus;
  for (let device = 0; device < milliLeft.length; device++) {
    const left = milliLeft[device]!;
    // Devices with equal free capacity are equivalent, so try only the first.
    if (left < gpu.milli || milliLeft.indexOf(left) < device) continue;
    const score = scoreOn([device]);
    if (chosen === undefined || score > chosen.score) chosen = { score, devices: [device] };
  }
  return chosen ?? { score: 0, devices: [] };
}

function sigmoid(x: number): number {
  return 1 / (1 + Math.exp(-x));
}
