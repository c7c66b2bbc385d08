import type { Pod } from '../../../src/api/types/pod.ts';
import { nvidiaGpu, nvidiaModelKey, type GpuRequest } from '../../../src/scheduler/state/gpus.ts';

/**
 * Returns the pod with its GPUs as a request for `nvidia.com/gpu` and its GPU models as node affinity, because other
 * schedulers ignore the annotations of shared GPUs. A fraction of a GPU becomes a whole one.
 */
export function withDevicePluginGpus(pod: Pod, gpu: GpuRequest | undefined): Pod {
  const { containers, affinity } = pod.spec;
  const [first, ...others] = containers;
  if (gpu === undefined || gpu.byDevicePlugin === true || first === undefined) return pod;
  const requests = { ...first.resources?.requests, [nvidiaGpu]: `${gpu.count}` };
  const model = { key: nvidiaModelKey, operator: 'In', values: gpu.models } as const;
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [
    {},
  ];
  const nodeSelectorTerms = terms.map((term) => ({
    ...term,
    matchExpressions: [...(term.matchExpressions ?? []), model],
  }));
  const nodeAffinity = {
    ...affinity?.nodeAffinity,
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms },
  };
  const spec = {
    ...pod.spec,
    containers: [{ ...first, resources: { requests } }, ...others],
    ...(gpu.models.length > 0 && { affinity: { ...affinity, nodeAffinity } }),
  };
  return { ...pod, spec };
}
