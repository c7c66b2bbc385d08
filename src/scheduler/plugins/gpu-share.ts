import { unresolvable, unschedulable, type Plugin } from '../framework.ts';
import { amountNamed } from '../state/amounts.ts';
import { nvidiaGpu } from '../state/gpus.ts';

const modelMismatch = unresolvable("node(s) didn't match Pod's GPU model");
const tooFewDevices = unresolvable('Insufficient GPUs');
const devicesInUse = unschedulable('Insufficient GPUs');

/**
 * Filters nodes for shared GPUs: enough devices of an accepted model must each have the requested fraction
 * free.
 */
export const gpuShare: Plugin = {
  name: 'GpuShare',
  reads: 'resources',
  filter({ gpu }, { gpus: { model, milliLeft }, allocatable, requested }) {
    if (gpu === undefined) return undefined;
    if (gpu.byDevicePlugin) {
      // NodeResourcesFit checks the resource, or is configured to ignore it. Only shared devices count here.
      const left = amountNamed(allocatable.others, nvidiaGpu) - amountNamed(requested.others, nvidiaGpu);
      if (left < gpu.count || milliLeft.length === 0) return undefined;
    }
    if (gpu.models.length > 0 && !gpu.models.includes(model)) return modelMismatch;
    if (milliLeft.length < gpu.count) return tooFewDevices;
    let fitting = 0;
    for (const left of milliLeft) if (left >= gpu.milli) fitting++;
    return fitting >= gpu.count ? undefined : devicesInUse;
  },
};
