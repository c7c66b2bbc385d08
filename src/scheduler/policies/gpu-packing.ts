import { nodeScoreMax, type Plugin } from '../framework.ts';
import { tightestDevices, wholeGpuMilli } from '../state/gpus.ts';
import { scoredBy } from './policy.ts';

const half = nodeScoreMax / 2;
const third = Math.trunc(nodeScoreMax / 3);

const plugin: Plugin = {
  name: 'GpuPacking',
  score({ gpu }, { gpus }) {
    if (gpu === undefined) return 0;
    const isFree = (device: number): boolean => gpus.milliLeft[device] === wholeGpuMilli;
    if (gpus.milliLeft.every((left) => left === wholeGpuMilli)) {
      const free = Math.min(gpus.milliLeft.length, third);
      return Math.max(third - free, free);
    }
    const devices = tightestDevices(gpu, gpus);
    const freeUsed = devices.filter(isFree).length;
    if (freeUsed > 0) return Math.max(half - freeUsed, third);
    let percentLeft = 0;
    for (const device of devices) percentLeft += Math.trunc((gpus.milliLeft[device]! * 100) / wholeGpuMilli);
    return Math.max(nodeScoreMax - Math.trunc(percentLeft / 10), half);
  },
};

/** Prefers partly used GPUs, then free GPUs on used nodes, then idle nodes (based on Gandiva, OSDI'18). */
export const gpuPacking = scoredBy('gpu-packing', plugin);
