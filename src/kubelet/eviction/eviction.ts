import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import { formatQuantity } from '../../api/formats/quantity.ts';

/**
 * Node-pressure eviction: terminates pods before the machine runs out of memory, disk space or PIDs, when the
 * kernel would kill arbitrary processes or the node would fail.
 *
 * The evictor measures usage through the functions that it is given, ranks pods with pure functions
 * (ranking.ts), and terminates pods through their workers.
 *
 * Invariants:
 * - E1: Pods are evicted one at a time, unless they share a volume, and usage is measured again before the next is chosen.
 * - E2: Static pods and pods with system priorities are never evicted.
 * - E3: A pressure condition is reported until `pressureMillis` after the pressure ends, so that pods are not
 *   scheduled back immediately.
 * - E4: A pod is evicted only if that frees a real part of the shortage or ends its growth (ranking.ts), and only after
 *   unused images and dead containers have been removed.
 */

export const evictionSignals = [
  'memory.available',
  'nodefs.available',
  'nodefs.inodesFree',
  'pid.available',
] as const;
export type EvictionSignal = (typeof evictionSignals)[number];

/** The minimum that must remain available, as a quantity (`100Mi`) or a percentage of the total (`10%`). */
export type EvictionThresholds = Readonly<Partial<Record<EvictionSignal, string>>>;

export interface EvictionPolicy {
  /** Thresholds below which pods are evicted immediately. */
  readonly hard: EvictionThresholds;
  /** Thresholds below which pods are evicted gracefully, once `softGracePeriodSeconds` has passed. */
  readonly soft?: EvictionThresholds;
  /** How long a soft threshold must stay crossed before eviction. Defaults to 90. */
  readonly softGracePeriodSeconds?: number;
  /** Replaces `softGracePeriodSeconds` for single signals. */
  readonly softGraceMillis?: Readonly<Partial<Record<EvictionSignal, number>>>;
  /** Caps the termination grace period of soft evictions. Defaults to the pod's own grace period. */
  readonly maxPodGracePeriodSeconds?: number;
}

/** The upstream kubelet's defaults, plus a PID threshold, for which upstream has no default. */
export const defaultEvictionThresholds: EvictionThresholds = {
  'memory.available': '100Mi',
  'nodefs.available': '10%',
  'nodefs.inodesFree': '5%',
  'pid.available': '5%',
};

/**
 * Thresholds for a node that shares its machine with other workloads. They evict only when the machine is
 * nearly full.
 */
export const sharedEvictionThresholds: EvictionThresholds = {
  'memory.available': '50Mi',
  'nodefs.available': '1%',
  'nodefs.inodesFree': '1%',
  'pid.available': '1%',
};

/** The kind of resource that is under pressure. */
export type Pressure = 'memory' | 'disk' | 'pid';

const systemPriority = 2_000_000_000;

export function isEvictable({ spec, metadata }: Pod): boolean {
  const isStatic = metadata.annotations?.['kubernetes.io/config.source'] !== undefined;
  return !isStatic && (spec.priority ?? 0) < systemPriority;
}

/** Returns the DisruptionTarget condition, which lets a Job distinguish a disruption from a pod failure. */
export function disruptionCondition(
  message: string,
): Pick<Condition, 'type' | 'status' | 'reason' | 'message'> {
  return { type: 'DisruptionTarget', status: 'True', reason: 'TerminationByKubelet', message };
}

export function formatBytes(bytes: number): string {
  return formatQuantity({ nanos: BigInt(Math.round(bytes)) * 1_000_000_000n, format: 'BinarySI' });
}
