import type { FailoverSettings } from '../api/nodes/failover-settings.ts';
import { reflectorBackoff } from '../client/backoff.ts';
import type { BackoffOptions } from '../client/backoff.ts';
import type { EvictionRates } from './nodes/eviction-limiter.ts';

/** Timing of failure detection and eviction. Two profiles are defined below. */
export interface ControllerTiming {
  /** Interval between checks of the node heartbeats. */
  readonly nodeMonitorPeriodMillis: number;
  /** Time without a heartbeat after which a node becomes Unknown. It must cover at least three heartbeats. */
  readonly nodeMonitorGraceMillis: number;
  /** The shortest grace period that the cluster's settings can select. It covers two heartbeats. */
  readonly nodeMonitorGraceMillisMin: number;
  /** The grace period for a node that has never reported its status. */
  readonly nodeStartupGraceMillis: number;
  /**
   * The effective length of the default 300 s toleration of not-ready and unreachable nodes, which the
   * DefaultTolerationSeconds admission plugin adds. Tolerations of any other length apply as written.
   * The cluster's eviction delay replaces it.
   */
  readonly evictionAfterMillis: number;
  /** Eviction rates per zone, in nodes per second. */
  readonly evictions: EvictionRates;
  readonly podCollectPeriodMillis: number;
  /** How long a node must be missing before its pods are deleted. */
  readonly missingNodeQuarantineMillis: number;
  /**
   * If set, a pod that has been terminating this long on an unreachable node is force-deleted. Upstream never
   * does this, because the pod may still run behind a partition. It is safe for replaceable pods, but not for
   * those that must run at most once.
   */
  readonly forceDeleteUnreachableAfterMillis?: number;
  readonly informerBackoff: BackoffOptions;
  /** Interval at which the garbage collector and the quota controller discover new resources. Defaults to 30 s. */
  readonly discoveryMillis?: number;
}

/** Returns the grace period that is in effect. */
export function graceMillisOf(timing: ControllerTiming, { gracePeriodMillis }: FailoverSettings): number {
  return gracePeriodMillis === undefined
    ? timing.nodeMonitorGraceMillis
    : Math.max(gracePeriodMillis, timing.nodeMonitorGraceMillisMin);
}

/** The Kubernetes defaults. A dead node's pods are replaced after almost six minutes. */
export const defaultControllerTiming: ControllerTiming = {
  nodeMonitorPeriodMillis: 5_000,
  nodeMonitorGraceMillis: 50_000,
  nodeMonitorGraceMillisMin: 20_000,
  nodeStartupGraceMillis: 60_000,
  evictionAfterMillis: 300_000,
  evictions: { usual: 0.1, secondary: 0.01 },
  podCollectPeriodMillis: 20_000,
  missingNodeQuarantineMillis: 40_000,
  informerBackoff: reflectorBackoff,
};

/**
 * For hosts on one LAN that renew their lease every second. A dead node's pods are replaced after about seven
 * seconds.
 */
export const fastControllerTiming: ControllerTiming = {
  nodeMonitorPeriodMillis: 1_000,
  nodeMonitorGraceMillis: 4_000,
  nodeMonitorGraceMillisMin: 2_000,
  nodeStartupGraceMillis: 10_000,
  evictionAfterMillis: 2_000,
  evictions: { usual: 1, secondary: 0.1 },
  podCollectPeriodMillis: 2_000,
  missingNodeQuarantineMillis: 4_000,
  informerBackoff: { baseMillis: 100, maxMillis: 2_000 },
};
