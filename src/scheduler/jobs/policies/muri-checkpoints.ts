import type { JobInfo } from '../queue-policy.ts';

const gpuCounts = [1, 2, 4, 8, 16, 32];
const otherModelSeconds = 10;

/** By model and `gpuCounts`. The figures are those of the simulator of Muri (Zhao et al., SIGCOMM'22). */
const overheadSeconds = new Map([
  ['vgg16', [7, 7, 8, 9, 9, 10]],
  ['vgg19', [7, 7, 8, 9, 10, 10]],
  ['resnet18', [4, 5, 5, 7, 7, 7]],
  ['shufflenet_v2_x1_0', [4, 4, 5, 5, 7, 8]],
  ['a2c', [38, 39, 39, 46, 46, 46]],
  ['dqn', [5, 5, 6, 6, 8, 8]],
]);

/** Returns the time that a job loses to one checkpoint, by its label `model` and its GPUs. */
export function muriCheckpointMillis({ labels, size }: JobInfo): number {
  const column = gpuCounts.findIndex((count) => count >= size.gpus);
  return 1000 * (overheadSeconds.get(labels['model'] ?? '')?.at(column) ?? otherModelSeconds);
}
