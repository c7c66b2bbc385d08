import { mapOf } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import {
  failoverConfigMap,
  parseFailoverSettings,
  startsExtraPods,
} from '../../api/nodes/failover-settings.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { configMaps } from '../../client/resources.ts';
import { timingOf } from '../../cluster/timing.ts';
import { graceMillisOf } from '../../controllers/timing.ts';
import type { Finding } from './finding.ts';

/** The field names appear in `drydock status --json`. */
export interface EvictionStatus {
  readonly delaySeconds: number;
  readonly gracePeriodSeconds: number;
  readonly extraPods: boolean;
  /** Why keys of the ConfigMap are ignored. */
  readonly ignored: readonly string[];
}

/** Returns the failover settings that are in effect, or undefined if they cannot be read. Rejects like an API request. */
export async function queryEviction(client: ApiClient): Promise<EvictionStatus | undefined> {
  const read = async (name: string, namespace: string) =>
    (await client.resource(configMaps).list({ namespace, fieldSelector: `metadata.name=${name}` })).items[0];
  try {
    const settings = parseFailoverSettings(
      (await read(failoverConfigMap.name, failoverConfigMap.namespace))?.data,
    );
    const info = await read('cluster-info', 'kube-public');
    const { failover } = mapOf(JSON.parse(info?.data?.['drydock'] ?? '{}'));
    const timing = timingOf[failover === 'fast' ? 'fast' : 'default'].controllers;
    const graceMillis = graceMillisOf(timing, settings);
    const raised = `raising grace-period to ${graceMillis / 1000}s, because it must cover two renewals of a node's Lease`;
    return {
      delaySeconds: (settings.evictionDelayMillis ?? timing.evictionAfterMillis) / 1000,
      gracePeriodSeconds: graceMillis / 1000,
      extraPods: startsExtraPods(settings, info),
      ignored: [
        ...settings.problems,
        ...(graceMillis > (settings.gracePeriodMillis ?? Infinity) ? [raised] : []),
      ],
    };
  } catch (error) {
    if (isApiError(error, 'Forbidden') || error instanceof SyntaxError) return undefined;
    throw error;
  }
}

export function evictionProblems(status: EvictionStatus | undefined): readonly Finding[] {
  const remedy = `run \`kubectl edit configmap ${failoverConfigMap.name} -n ${failoverConfigMap.namespace}\``;
  return (status?.ignored ?? []).map((found) => ({
    what: 'failover settings',
    verdict: 'lacking',
    found,
    remedy,
  }));
}
