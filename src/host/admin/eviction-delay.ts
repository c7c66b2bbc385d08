import { mapOf } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import { failoverConfigMap, parseFailoverSettings } from '../../api/nodes/failover-settings.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { configMaps } from '../../client/resources.ts';
import { timingOf } from '../../cluster/timing.ts';
import type { Finding } from './finding.ts';

/** The field names appear in `drydock status --json`. */
export interface EvictionStatus {
  readonly delaySeconds: number;
  /** Why keys of the ConfigMap are ignored. */
  readonly ignored: readonly string[];
}

/** Returns the eviction delay that is in effect, or undefined if it cannot be read. Rejects like an API request. */
export async function queryEviction(client: ApiClient): Promise<EvictionStatus | undefined> {
  const read = async (name: string, namespace: string) =>
    (await client.resource(configMaps).list({ namespace, fieldSelector: `metadata.name=${name}` })).items[0];
  try {
    const settings = await read(failoverConfigMap.name, failoverConfigMap.namespace);
    const { evictionDelayMillis, problems } = parseFailoverSettings(settings?.data);
    const info = await read('cluster-info', 'kube-public');
    const { failover } = mapOf(JSON.parse(info?.data?.['drydock'] ?? '{}'));
    const { evictionAfterMillis } = timingOf[failover === 'fast' ? 'fast' : 'default'].controllers;
    return { delaySeconds: (evictionDelayMillis ?? evictionAfterMillis) / 1000, ignored: problems };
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
