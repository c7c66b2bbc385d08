/** The cluster-wide settings for the loss of a node, which an administrator can change at any time. */

import { parseDurationMillis } from '../../base/duration.ts';

export const failoverConfigMap = { namespace: 'kube-system', name: 'drydock-failover' } as const;

const delayKey = 'eviction-delay';
const suspicionKey = 'suspicion';
const knownKeys = [delayKey, suspicionKey];
const delayHoursMax = 24;

export interface FailoverSettings {
  /** Replaces the delay of the failover profile. */
  readonly evictionDelayMillis: number | undefined;
  /** Whether silent hosts are left to Kubernetes' timers. */
  readonly isSuspicionOff: boolean;
  /** Why keys are ignored. */
  readonly problems: readonly string[];
}

export function parseFailoverSettings(data: Readonly<Record<string, string>> = {}): FailoverSettings {
  const problems = Object.keys(data)
    .filter((key) => !knownKeys.includes(key))
    .map((key) => `ignoring the unknown key ${key}: expected ${knownKeys.join(' or ')}`);
  const millis = parseDurationMillis(data[delayKey]?.trim() ?? '');
  const isValid = millis !== undefined && millis >= 0 && millis <= delayHoursMax * 3_600_000;
  if (delayKey in data && !isValid)
    problems.push(`ignoring ${delayKey}: expected a duration from 0s to ${delayHoursMax}h, such as 30s`);
  const suspicion = data[suspicionKey]?.trim() ?? 'on';
  if (suspicion !== 'on' && suspicion !== 'off')
    problems.push(`ignoring ${suspicionKey}: expected on or off`);
  return { evictionDelayMillis: isValid ? millis : undefined, isSuspicionOff: suspicion === 'off', problems };
}
