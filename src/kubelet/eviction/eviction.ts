import type { Condition, Pod } from '../../api/types/core.ts';
import { formatQuantity } from '../../api/formats/quantity.ts';

/**
 * eviction/: ends pods before the machine runs out of memory or disk and ends them, or itself, at random.
 *
 * Boundary: measures through what it is given, decides as pure functions (ranking.ts), and ends pods through their workers.
 *
 * Invariants
 *   E1  One pod at a time: the next is chosen by what is left after it.
 *   E2  Static pods and those of system priorities are never ended.
 *   E3  Pressure is told until it has been over for `pressureMillis`, so that no pod comes back at once.
 */

export const evictionSignals = [
  'memory.available',
  'nodefs.available',
  'nodefs.inodesFree',
  'pid.available',
] as const;
export type EvictionSignal = (typeof evictionSignals)[number];

/** How much must be left: an amount (`100Mi`), or a part of all (`10%`). */
export type EvictionThresholds = Readonly<Partial<Record<EvictionSignal, string>>>;

export interface EvictionPolicy {
  /** Below these the node ends pods at once. */
  readonly hard: EvictionThresholds;
  /** Below these for `softGracePeriodSeconds` it asks them to end. */
  readonly soft?: EvictionThresholds;
  /** Default: 90. */
  readonly softGracePeriodSeconds?: number;
  /** How long such a pod may take at most, whatever its own grace is. Default: its own. */
  readonly maxPodGracePeriodSeconds?: number;
}

/** The real kubelet's, and one for processes: it has none. */
export const defaultEvictionThresholds: EvictionThresholds = {
  'memory.available': '100Mi',
  'nodefs.available': '10%',
  'nodefs.inodesFree': '5%',
  'pid.available': '5%',
};

/** Where the node is only a part of somebody's machine: it steps in when that is really full. */
export const sharedEvictionThresholds: EvictionThresholds = {
  'memory.available': '50Mi',
  'nodefs.available': '1%',
  'nodefs.inodesFree': '1%',
  'pid.available': '1%',
};

/** What is short. */
export type Pressure = 'memory' | 'disk' | 'pid';

const systemPriority = 2_000_000_000;

export function isEvictable({ spec, metadata }: Pod): boolean {
  const isStatic = metadata.annotations?.['kubernetes.io/config.source'] !== undefined;
  return !isStatic && (spec.priority ?? 0) < systemPriority;
}

/** Tells a Job that the pod did nothing wrong. */
export function disruptionBy(message: string): Pick<Condition, 'type' | 'status' | 'reason' | 'message'> {
  return { type: 'DisruptionTarget', status: 'True', reason: 'TerminationByKubelet', message };
}

export function bytesText(bytes: number): string {
  return formatQuantity({ nanos: BigInt(Math.round(bytes)) * 1_000_000_000n, format: 'BinarySI' });
}
