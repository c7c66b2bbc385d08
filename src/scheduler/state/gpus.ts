import type { ObjectMeta } from '../../api/types/meta.ts';
import type { ResourceList } from '../../api/types/node.ts';
import { amountNamed, type Amounts } from './amounts.ts';

/**
 * GPUs that pods share, as open-simulator and the scheduler extenders of Alibaba Cloud write them down: a node says
 * how many devices it has as a resource, and their model as a label; a pod says in annotations what it wants, and
 * is told in another which devices it has.
 */
const countKey = 'alibabacloud.com/gpu-count';
const milliKey = 'alibabacloud.com/gpu-milli';
const modelKey = 'alibabacloud.com/gpu-card-model';
const indexKey = 'alibabacloud.com/gpu-index';

type Labels = Readonly<Record<string, string>>;

/** Thousandths of one device. */
export const wholeGpuMilli = 1000;
/** A node with more is taken to have none: somebody's mistake must not cost the scheduler its memory. */
const devicesMax = 1024;

/** Devices of one model, which pods may share. */
export interface Gpus {
  /** '' if the node does not say. */
  readonly model: string;
  /** For each device, the thousandths that nobody has. */
  readonly milliLeft: readonly number[];
}

/** `count` devices, `milli` thousandths of each; less than 1000 shares one device with others. */
export interface GpuRequest {
  readonly count: number;
  readonly milli: number;
  /** Models that will do; empty: any. */
  readonly models: readonly string[];
}

/** undefined for a pod that wants none, or says it in a way that nobody can mean. */
export function gpuRequestOf({ annotations = {} }: ObjectMeta): GpuRequest | undefined {
  if (annotations[countKey] === undefined && annotations[milliKey] === undefined) return undefined;
  const count = wholeNumber(annotations[countKey] ?? '1');
  const milli = wholeNumber(annotations[milliKey] ?? `${wholeGpuMilli}`);
  if (!(count > 0 && milli > 0 && milli <= wholeGpuMilli)) return undefined;
  const models = (annotations[modelKey] ?? '').split('|').filter((model) => model !== '');
  return { count, milli, models };
}

/** The devices that the pod was given, by index: `2-3`. */
export function assignedDevices({ annotations = {} }: ObjectMeta): readonly number[] {
  const devices = (annotations[indexKey] ?? '').split('-').map(wholeNumber);
  return devices.every((device) => device < devicesMax) ? devices : [];
}

/** What to write into a pod's annotations so that everybody knows its devices. */
export function deviceAnnotations(devices: readonly number[]): Labels {
  return devices.length === 0 ? {} : { [indexKey]: devices.join('-') };
}

export function gpuModelOf({ labels = {} }: ObjectMeta): string {
  return labels[modelKey] ?? '';
}

export function gpuCountOf({ others }: Amounts): number {
  const count = amountNamed(others, countKey);
  return count <= devicesMax ? count : 0;
}

/** NaN for what is none. */
function wholeNumber(text: string): number {
  return /^\d+$/.test(text) ? Number(text) : Number.NaN;
}

/** A node's allocatable resources and labels that say so: how traces and tests describe one. */
export function nodeWithGpus(count: number, model: string): { allocatable: ResourceList; labels: Labels } {
  if (count === 0) return { allocatable: {}, labels: {} };
  return { allocatable: { [countKey]: `${count}` }, labels: model === '' ? {} : { [modelKey]: model } };
}

/** A pod's annotations that say what it wants. */
export function gpuAnnotations({ count, milli, models }: GpuRequest): Labels {
  return {
    [countKey]: `${count}`,
    [milliKey]: `${milli}`,
    ...(models.length > 0 ? { [modelKey]: models.join('|') } : {}),
  };
}

/** The devices that fit most tightly, the first of those that do as well. Shorter than asked for if there are too few. */
export function tightestDevices({ count, milli }: GpuRequest, { milliLeft }: Gpus): readonly number[] {
  const chosen: number[] = [];
  // Those chosen stay sorted; a node has few devices, and it is asked of very many nodes.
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

/** Thousandths of one GPU, over all devices. */
export function totalMilliLeft({ milliLeft }: Gpus): number {
  let sum = 0;
  for (const left of milliLeft) sum += left;
  return sum;
}
