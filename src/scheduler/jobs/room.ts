import { must } from '../../base/assert.ts';
import { amountNamed } from '../state/amounts.ts';
import { nvidiaGpu } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';
import { roomForRequests } from '../state/room.ts';
import type { GivenAmounts } from './queue-policy.ts';

/**
 * Returns how many pods of the shape fit into the node's free resources. A resource that the node lacks is left to
 * the filters, because a configuration may ignore it. For pods that share GPUs, the result is an upper bound.
 */
export function roomOn(node: NodeView, { requests, gpu }: PodShape): number {
  const room = roomForRequests(node, requests, isLacking);
  if (room === 0 || gpu === undefined) return room;
  let shares = 0;
  for (const left of node.gpus.milliLeft) if (left >= gpu.milli) shares += Math.floor(left / gpu.milli);
  return Math.min(room, Math.floor(shares / gpu.count));
}

const isLacking = (name: string, node: NodeView): boolean => amountNamed(node.allocatable.others, name) === 0;

export function shapeWith(shape: PodShape, given: GivenAmounts | undefined): PodShape {
  if (given === undefined) return shape;
  const { gpuMilli, ...amounts } = given;
  const requests = { ...shape.requests, ...amounts };
  const changed = { ...shape, requests, scoredOnNode: { ...shape.scoredOnNode, ...amounts } };
  if (gpuMilli === undefined) return changed;
  // The device plugin cannot share a GPU, so the pod no longer requests its resource.
  const { [nvidiaGpu]: _whole, ...others } = requests.others;
  const { count, models } = must(shape.gpu);
  return { ...changed, requests: { ...requests, others }, gpu: { count, milli: gpuMilli, models } };
}

/** Returns the shape of one pod that requests as much as `count` pods of this shape. */
export function multipliedShape(shape: PodShape, count: number): PodShape {
  const { requests, scoredOnNode, gpu } = shape;
  const others = Object.entries(requests.others).map(([name, amount]) => [name, count * amount] as const);
  return {
    ...shape,
    requests: {
      milliCpu: count * requests.milliCpu,
      memoryBytes: count * requests.memoryBytes,
      others: Object.fromEntries(others),
    },
    scoredOnNode: { milliCpu: count * scoredOnNode.milliCpu, memoryBytes: count * scoredOnNode.memoryBytes },
    ...(gpu !== undefined && { gpu: { ...gpu, count: count * gpu.count } }),
  };
}
