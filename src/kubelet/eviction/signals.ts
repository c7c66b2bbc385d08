import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import type { DiskSpace } from '../../platform/files.ts';
import type { MachineUsage } from '../node/usage.ts';
import { formatBytes } from './eviction.ts';
import type { EvictionSignal, EvictionThresholds, Pressure } from './eviction.ts';

/** The total and available amounts of a resource. */
export interface Measure {
  readonly total: number;
  readonly available: number;
}

/** A crossed eviction threshold. */
export interface Shortage {
  readonly signal: EvictionSignal;
  readonly pressure: Pressure;
  /** The resource name used in eviction messages. */
  readonly resource: 'memory' | 'ephemeral-storage' | 'inodes' | 'pids';
  readonly threshold: string;
  readonly available: string;
}

const resources: Readonly<Record<EvictionSignal, Pick<Shortage, 'pressure' | 'resource'>>> = {
  'memory.available': { pressure: 'memory', resource: 'memory' },
  'nodefs.available': { pressure: 'disk', resource: 'ephemeral-storage' },
  'nodefs.inodesFree': { pressure: 'disk', resource: 'inodes' },
  'pid.available': { pressure: 'pid', resource: 'pids' },
};

/**
 * Returns the thresholds that are crossed. Signals without a measurement are ignored. The thresholds for memory and
 * PIDs apply to the machine and to the common limits of all pods, `podsMemory` and `podsPids`.
 */
export function shortagesOf(
  thresholds: EvictionThresholds,
  machine: MachineUsage | undefined,
  diskSpace: DiskSpace,
  podsMemory?: Measure,
  podsPids?: Measure,
): readonly Shortage[] {
  const measures: Readonly<Record<EvictionSignal, Measure | undefined>> = {
    'memory.available': machine && {
      total: machine.memoryTotalBytes,
      available: machine.memoryAvailableBytes,
    },
    'nodefs.available': { total: diskSpace.totalBytes, available: diskSpace.freeBytes },
    'nodefs.inodesFree': { total: diskSpace.totalFiles, available: diskSpace.freeFiles },
    'pid.available': machine?.processes && {
      total: machine.processes.max,
      available: machine.processes.max - machine.processes.running,
    },
  };
  const ofPods: Partial<typeof measures> = { 'memory.available': podsMemory, 'pid.available': podsPids };
  return (Object.keys(resources) as EvictionSignal[]).flatMap((signal) => {
    const threshold = thresholds[signal];
    if (threshold === undefined) return [];
    const measure = [measures[signal], ofPods[signal]].find(
      (each) => each !== undefined && each.available < thresholdAmount(threshold, each.total),
    );
    if (measure === undefined) return [];
    const minimum = thresholdAmount(threshold, measure.total);
    const { resource } = resources[signal];
    const text = (amount: number): string =>
      resource === 'inodes' || resource === 'pids' ? String(Math.round(amount)) : formatBytes(amount);
    return {
      signal,
      ...resources[signal],
      threshold: text(minimum),
      available: text(measure.available),
    };
  });
}

/** Converts a threshold such as `100Mi`, or `10%` of `total`, to a number. */
export function thresholdAmount(threshold: string, total: number): number {
  return threshold.endsWith('%')
    ? (Number(threshold.slice(0, -1)) / 100) * total
    : quantityValue(mustParseQuantity(threshold));
}
