/** What pods use, as opposed to what they request, and how a node divides its CPU among them. */

import { cpuPerWeight } from '../../../sim/cluster/load/cpu-share.ts';
import type { NodeUsage } from '../../../src/scheduler/jobs/queue-policy.ts';
import type { CpuAndMemory } from '../../../src/scheduler/state/amounts.ts';
import { sumOf, withSample } from '../../../src/scheduler/state/node-usage.ts';

/**
 * What a pod would use on an idle node, with one value for each interval since the start of its run. The last value
 * holds from then on. Without values, the pod uses what it requests.
 */
export interface PodUsage {
  readonly milliCpu: readonly number[];
  readonly memoryBytes: readonly number[];
  readonly intervalMillis: number;
}

/** The present demand of equal pods on one node, and their requests, both in total. */
export interface Demand extends CpuAndMemory {
  readonly requests: CpuAndMemory;
}

export const intervalMillisDefault = 300_000;

export function intervalsOf(usage: PodUsage | undefined): number {
  return usage === undefined ? 0 : Math.max(usage.milliCpu.length, usage.memoryBytes.length);
}

export function demandOf(
  usage: PodUsage | undefined,
  requests: CpuAndMemory,
  interval = 0,
  podCount = 1,
): Demand {
  const total = (name: keyof CpuAndMemory): number =>
    podCount * (usage?.[name][interval] ?? usage?.[name].at(-1) ?? requests[name]);
  return {
    milliCpu: total('milliCpu'),
    memoryBytes: total('memoryBytes'),
    requests: { milliCpu: podCount * requests.milliCpu, memoryBytes: podCount * requests.memoryBytes },
  };
}

/** Returns what a metrics API reports of a node with these demands, after its earlier report `before`. */
export function measure(
  demands: readonly Demand[],
  allocatable: CpuAndMemory,
  before?: NodeUsage,
): NodeUsage {
  const { milliCpu, memoryBytes } = sumOf(demands);
  const requested = sumOf(demands.map(({ requests }) => requests));
  return withSample(before, { milliCpu: Math.min(milliCpu, allocatable.milliCpu), memoryBytes }, requested);
}

/** The kubelet gives a pod without a request two CPU shares, which is about this many millicores. */
const sharesMin = 2;

/** Returns the CPU that the pods want for each of their shares. */
export function pressureOf(demand: Demand): number {
  return demand.milliCpu / sharesOf(demand);
}

export function sharesOf({ requests }: Demand): number {
  return Math.max(sharesMin, requests.milliCpu);
}

/** Returns the most CPU that a node gives to one share, or Infinity if all demands are met. */
export function cpuPerShare(demands: readonly Demand[], milliCpu: number): number {
  const claims = demands.map((demand) => ({ wanted: demand.milliCpu, weight: sharesOf(demand) }));
  return cpuPerWeight(Math.max(1, milliCpu), claims);
}
