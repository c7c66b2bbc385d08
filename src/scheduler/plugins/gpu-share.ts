import { unresolvable, unschedulable, type Plugin } from '../framework.ts';

const otherModel = unresolvable("node(s) didn't match Pod's GPU model");
const tooFew = unresolvable('Insufficient GPUs');
const taken = unschedulable('Insufficient GPUs');

/**
 * Filters nodes for shared GPUs: enough devices of an accepted model must each have the requested fraction
 * free.
 */
export const gpuShare: Plugin = {
  name: 'GpuShare',
  filter({ gpu }, { gpus: { model, milliLeft } }) {
    if (gpu === undefined) return undefined;
    if (gpu.models.length > 0 && !gpu.models.includes(model)) return otherModel;
    if (milliLeft.length < gpu.count) return tooFew;
    let fitting = 0;
    for (const left of milliLeft) if (left >= gpu.milli) fitting++;
    return fitting >= gpu.count ? undefined : taken;
  },
};
