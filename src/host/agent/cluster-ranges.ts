import { mapOf, textOf } from '../../api/formats/json.ts';
import { ApiError } from '../../api/meta/status.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { configMaps } from '../../client/resources.ts';
import { domainOf } from '../../cluster/cluster-network.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { excludeFromProxy, hasEnvironmentProxy } from '../../platform/os/http/proxy-selection.ts';
import type { Platform } from '../../platform/platform.ts';
import { reportOverlaps } from '../range-overlap.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';

const retryMillis = 5000;

/**
 * Keeps pulls from a registry inside the cluster away from the environment's proxy, and reports the ranges that
 * overlap the host's networks, until `signal` aborts.
 */
export async function followClusterRanges(
  platform: Platform,
  { serviceCidr, podCidr, podNetwork, network, kubeletListen }: AgentConfig,
  servers: () => readonly Address[],
  signal: AbortSignal,
): Promise<void> {
  excludeFromProxy([serviceCidr, podCidr, `.svc.${domainOf(network)}`]);
  if (podNetwork !== 'cluster' && !hasEnvironmentProxy()) return;
  const clusterCidr = await fetchClusterCidr(platform, servers, signal);
  excludeFromProxy([clusterCidr]);
  if (podNetwork === 'cluster' && !signal.aborted)
    await reportOverlaps(
      platform,
      { serviceCidr, clusterCidr: clusterCidr ?? podCidr, network },
      kubeletListen.host,
      signal,
    );
}

/** Requests the range of all pod addresses, which is not in agent.json, until a server responds or `signal` aborts. */
async function fetchClusterCidr(
  platform: Platform,
  servers: () => readonly Address[],
  signal: AbortSignal,
): Promise<string | undefined> {
  // The ConfigMap is published to anonymous clients.
  const client = createApiClient(platform, { servers, tls: 'mutual', userAgent: 'drydock-agent' }).withToken!(
    () => '',
  );
  while (!signal.aborted) {
    try {
      const { data = {} } = await client.resource(configMaps).get('cluster-info', 'kube-public');
      return textOf(mapOf(JSON.parse(data['drydock'] ?? '{}'))['clusterCidr']) || undefined;
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    }
    await platform.clock.sleep(retryMillis, signal);
  }
  return undefined;
}
