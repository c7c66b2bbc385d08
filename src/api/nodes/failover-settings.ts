/** The cluster-wide settings for the loss of a node, which an administrator can change at any time. */

import { parseDurationMillis } from '../../base/duration.ts';
import type { ApiObject } from '../types/meta.ts';

export const failoverConfigMap = { namespace: 'kube-system', name: 'drydock-failover' } as const;

/**
 * The default of `extra-pods` is this annotation of cluster-info. A server writes it only when it creates that
 * ConfigMap, so an upgrade does not change a cluster's behavior.
 */
export const extraPodsDefault = {
  namespace: 'kube-public',
  name: 'cluster-info',
  annotation: 'drydock.dev/extra-pods-default',
} as const;

const knownKeys = ['eviction-delay', 'extra-pods', 'grace-period', 'suspicion'] as const;
type Key = (typeof knownKeys)[number];
const durationHoursMax = 24;

export interface FailoverSettings {
  /** Replaces the delay of the failover profile. */
  readonly evictionDelayMillis: number | undefined;
  /** Replaces the grace period of the failover profile. */
  readonly gracePeriodMillis: number | undefined;
  /** Replaces the cluster's default. */
  readonly hasExtraPods: boolean | undefined;
  /** Whether silent hosts are left to Kubernetes' timers. */
  readonly isSuspicionOff: boolean;
  /** Why keys are ignored. */
  readonly problems: readonly string[];
}

export function parseFailoverSettings(data: Readonly<Record<string, string>> = {}): FailoverSettings {
  const problems = Object.keys(data)
    .filter((key) => !knownKeys.some((known) => known === key))
    .map((key) => `ignoring the unknown key ${key}: expected one of ${knownKeys.join(', ')}`);
  const parseDuration = (key: Key): number | undefined => {
    const millis = parseDurationMillis(data[key]?.trim() ?? '');
    if (millis !== undefined && millis >= 0 && millis <= durationHoursMax * 3_600_000) return millis;
    if (key in data)
      problems.push(`ignoring ${key}: expected a duration from 0s to ${durationHoursMax}h, such as 30s`);
    return undefined;
  };
  const parseSwitch = (key: Key): boolean | undefined => {
    const text = data[key]?.trim();
    if (text === 'on' || text === 'off') return text === 'on';
    if (key in data) problems.push(`ignoring ${key}: expected on or off`);
    return undefined;
  };
  return {
    evictionDelayMillis: parseDuration('eviction-delay'),
    gracePeriodMillis: parseDuration('grace-period'),
    hasExtraPods: parseSwitch('extra-pods'),
    isSuspicionOff: parseSwitch('suspicion') === false,
    problems,
  };
}

/** Reports whether pods on suspect nodes get extra pods. */
export function startsExtraPods(settings: FailoverSettings, clusterInfo: ApiObject | undefined): boolean {
  const isDefault = clusterInfo?.metadata.annotations?.[extraPodsDefault.annotation] === 'on';
  return !settings.isSuspicionOff && (settings.hasExtraPods ?? isDefault);
}
