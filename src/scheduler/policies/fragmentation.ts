import type { Gpus } from '../state/gpus.ts';
import type { NodeView } from '../state/node-view.ts';
import type { TypicalPod } from './typical-pods.ts';

/**
 * Returns the expected free GPU capacity of a node, in thousandths, that the next pod cannot use (ATC'23,
 * section 3.2).
 *
 * The terms are summed by cause and then added in the order of the authors' quadrants. Scores are rounded
 * down, so another order would change about one score in a million.
 */
export function fragmentation(
  milliCpuLeft: number,
  { model, milliLeft }: Gpus,
  typicalPods: readonly TypicalPod[],
): number {
  let idle = 0;
  for (const left of milliLeft) idle += left;
  if (idle === 0) return 0;
  let lacksBoth = 0;
  let lacksGpu = 0;
  let lacksCpu = 0;
  let wantsNoGpu = 0;
  let wantsNoGpuAndLacksCpu = 0;
  let wantsOtherModel = 0;
  for (const { share, milliCpu, gpu } of typicalPods) {
    const hasCpu = milliCpuLeft >= milliCpu;
    if (gpu === undefined) {
      if (hasCpu) wantsNoGpu += share * idle;
      else wantsNoGpuAndLacksCpu += share * idle;
      continue;
    }
    if (gpu.models.length > 0 && !gpu.models.includes(model)) {
      wantsOtherModel += share * idle;
      continue;
    }
    let fitting = 0;
    let unusableMilli = 0;
    for (const left of milliLeft) {
      if (left >= gpu.milli) fitting++;
      else unusableMilli += left;
    }
    if (fitting >= gpu.count) {
      // The pod fits, but cannot use devices with less free capacity than it requests per device.
      if (hasCpu) lacksGpu += share * unusableMilli;
      else lacksCpu += share * idle;
    } else if (hasCpu) {
      lacksGpu += share * idle;
    } else {
      lacksBoth += share * idle;
    }
  }
  return lacksBoth + lacksGpu + lacksCpu + wantsNoGpu + wantsNoGpuAndLacksCpu + wantsOtherModel;
}

/** Returns the current fragmentation of a node. */
export function nodeFragmentation(node: NodeView, typicalPods: readonly TypicalPod[]): number {
  return fragmentation(milliCpuLeft(node), node.gpus, typicalPods);
}

export function milliCpuLeft({ allocatable, requested }: NodeView): number {
  return allocatable.milliCpu - requested.milliCpu;
}
