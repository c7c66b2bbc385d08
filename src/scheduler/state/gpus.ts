import type { ObjectMeta } from '../../api/types/meta.ts';
import type { ResourceList } from '../../api/types/node.ts';
import { amountNamed, type Amounts } from './amounts.ts';

/**
 * Shared GPUs follow the convention of open-simulator and Alibaba Cloud's scheduler extenders. A node reports
 * its device count as a resource and its model as a label. A pod requests GPUs through annotations, and
 * another annotation records its assigned devices.
 */
const countKey = 'alibabacloud.com/gpu-count';
const milliKey = 'alibabacloud.com/gpu-milli';
const modelKey = 'alibabacloud.com/gpu-card-model';
const indexKey = 'alibabacloud.com/gpu-index';

/** Whole GPUs follow NVIDIA's device plugin, which selects the devices itself on the node. */
export const nvidiaGpu = 'nvidia.com/gpu';
export const nvidiaModelKey = 'nvidia.com/gpu.product';

type Labels = Readonly<Record<string, string>>;

/** One whole device, in thousandths. */
export const wholeGpuMilli = 1000;
/** A node that reports more devices is treated as having none, so that a bad value cannot exhaust memory. */
const devicesMax = 1024;

/** A node's shareable GPUs, all of one model. */
export interface Gpus {
  /** The GPU model, or '' if the node has no model label. */
  readonly model: string;
  /** The free capacity of each device, in thousandths. */
  readonly milliLeft: readonly number[];
}

/**
 * A request for `milli` thousandths of each of `count` devices. Below 1000, a device is shared with other
 * pods.
 */
export interface GpuRequest {
  readonly count: number;
  readonly milli: number;
  /** Accepted models. Empty accepts any. */
  readonly models: readonly string[];
  /** Set if the pod requests only `nvidia.com/gpu`. The scheduler then assigns no devices. */
  readonly byDevicePlugin?: true;
}

/** Returns a pod's GPU request, from its annotations if they are valid, or else from `nvidia.com/gpu`. */
export function gpuRequestOf(metadata: ObjectMeta, { others }: Amounts): GpuRequest | undefined {
  const annotated = annotatedRequestOf(metadata);
  const count = amountNamed(others, nvidiaGpu);
  if (annotated !== undefined || count === 0) return annotated;
  return { count, milli: wholeGpuMilli, models: [], byDevicePlugin: true };
}

function annotatedRequestOf({ annotations = {} }: ObjectMeta): GpuRequest | undefined {
  if (annotations[countKey] === undefined && annotations[milliKey] === undefined) return undefined;
  const count = parseWholeNumber(annotations[countKey] ?? '1');
  const milli = parseWholeNumber(annotations[milliKey] ?? `${wholeGpuMilli}`);
  if (!(count > 0 && milli > 0 && milli <= wholeGpuMilli)) return undefined;
  const models = (annotations[modelKey] ?? '').split('|').filter((model) => model !== '');
  return { count, milli, models };
}

/** Parses the indexes of the pod's assigned devices, such as `2-3`. */
export function assignedDevices({ annotations = {} }: ObjectMeta): readonly number[] {
  const devices = (annotations[indexKey] ?? '').split('-').map(parseWholeNumber);
  return devices.every((device) => device < devicesMax) ? devices : [];
}

/** Returns the annotations that record a pod's assigned devices. */
export function deviceAnnotations(devices: readonly number[]): Labels {
  return devices.length === 0 ? {} : { [indexKey]: devices.join('-') };
}

export function gpuModelOf({ labels = {} }: ObjectMeta): string {
  return labels[modelKey] ?? labels[nvidiaModelKey] ?? '';
}

export function gpuCountOf({ others }: Amounts): number {
  const count = amountNamed(others, countKey) || amountNamed(others, nvidiaGpu);
  return count <= devicesMax ? count : 0;
}

/** Parses a non-negative integer. Returns NaN for anything else. */
function parseWholeNumber(text: string): number {
  return /^\d+$/.test(text) ? Number(text) : Number.NaN;
}

/** Returns the allocatable resources and labels of a node with these GPUs, for traces and tests. */
export function nodeWithGpus(count: number, model: string): { allocatable: ResourceList; labels: Labels } {
  if (count === 0) return { allocatable: {}, labels: {} };
  return {
    allocatable: { [countKey]: `${count}`, [nvidiaGpu]: `${count}` },
    labels: model === '' ? {} : { [modelKey]: model, [nvidiaModelKey]: model },
  };
}

/** Returns the annotations of a pod with this GPU request. */
export function gpuAnnotations({ count, milli, models }: GpuRequest): Labels {
  return {
    [countKey]: `${count}`,
    [milliKey]: `${milli}`,
    ...(models.length > 0 ? { [modelKey]: models.join('|') } : {}),
  };
}

/**
 * Returns the devices that fit most tightly, preferring lower indexes. The result is short if too few fit.
 */
export function tightestDevices({ count, milli }: GpuRequest, { milliLeft }: Gpus): readonly number[] {
  const chosen: number[] = [];
  // Use insertion sort, because a node has few devices and this runs for very many nodes.
  for (let device = 0; device < milliLeft.length; device++) {
    const left = milliLeft[device]!;
    if (left < milli) continue;
    let at = chosen.length;
    while (at > 0 && milliLeft[chosen[at - 1]!]! > left) at--;
    if (at === count) continue;
    if (chosen.length === count) chosen.pop();
    chosen.splice(at, 0, device);
  }
  return chosen;
}

/** Returns the total free capacity of all devices, in thousandths of a GPU. */
export function totalMilliLeft({ milliLeft }: Gpus): number {
  let sum = 0;
  for (const left of milliLeft) sum += left;
  return sum;
}
