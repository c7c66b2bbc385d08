import { mustParseQuantity, quantityValue } from '../../api/formats/quantity.ts';
import type { DiskSpace } from '../../platform/files.ts';
import type { MachineUsage } from '../node/usage.ts';
import { evictionSignals, formatBytes } from './eviction.ts';
import type { EvictionSignal, EvictionThresholds, Pressure } from './eviction.ts';

/** The total and available amounts of a resource. */
export interface Measure {
  readonly total: number;
  readonly available: number;
}

/** A measured signal and its threshold. */
export interface Reading extends Measure {
  readonly signal: EvictionSignal;
  /** Whether the total is that of the machine, or the common limit of all pods. */
  readonly scope: 'machine' | 'pods';
  readonly pressure: Pressure;
  /** The resource name used in eviction messages. */
  readonly resource: 'memory' | 'ephemeral-storage' | 'inodes' | 'pids';
  readonly threshold: number;
}

const resources: Readonly<Record<EvictionSignal, Pick<Reading, 'pressure' | 'resource'>>> = {
  'memory.available': { pressure: 'memory', resource: 'memory' },
  'nodefs.available': { pressure: 'disk', resource: 'ephemeral-storage' },
  'nodefs.inodesFree': { pressure: 'disk', resource: 'inodes' },
  'pid.available': { pressure: 'pid', resource: 'pids' },
};

/**
 * Returns a reading for each signal that has a threshold and a measurement. The thresholds for memory and PIDs apply to
 * the machine and to the common limits of all pods, `podsMemory` and `podsPids`.
 */
export function readingsOf(
  thresholds: EvictionThresholds,
  machine: MachineUsage | undefined,
  diskSpace: DiskSpace,
  podsMemory?: Measure,
  podsPids?: Measure,
): readonly Reading[] {
  const ofMachine: Readonly<Record<EvictionSignal, Measure | undefined>> = {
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
  const ofPods: Partial<typeof ofMachine> = { 'memory.available': podsMemory, 'pid.available': podsPids };
  return evictionSignals.flatMap((signal) =>
    (['machine', 'pods'] as const).flatMap((scope) => {
      const [text, measure] = [thresholds[signal], (scope === 'pods' ? ofPods : ofMachine)[signal]];
      if (text === undefined || measure === undefined || measure.total === Infinity) return [];
      const threshold = thresholdAmount(text, measure.total);
      return threshold === 0 ? [] : [{ signal, scope, ...resources[signal], ...measure, threshold }];
    }),
  );
}

export function isShort({ available, threshold }: Reading): boolean {
  return available < threshold;
}

/** Formats an amount of a resource as Kubernetes does in eviction messages. */
export function formatAmount(resource: Reading['resource'], amount: number): string {
  return resource === 'inodes' || resource === 'pids' ? String(Math.round(amount)) : formatBytes(amount);
}

/** Formats a usage for the operator: with its unit, and rounded up to whole MiB if it is larger than one. */
export function formatUsage(resource: Reading['resource'], amount: number): string {
  if (resource === 'inodes' || resource === 'pids')
    return `${Math.round(amount)} ${resource === 'pids' ? 'processes' : 'inodes'}`;
  return formatBytes(amount > 2 ** 20 ? Math.ceil(amount / 2 ** 20) * 2 ** 20 : amount);
}

/** Converts a threshold such as `100Mi`, or `10%` of `total`, to a number. */
export function thresholdAmount(threshold: string, total: number): number {
  return threshold.endsWith('%')
    ? (Number(threshold.slice(0, -1)) / 100) * total
    : quantityValue(mustParseQuantity(threshold));
}
