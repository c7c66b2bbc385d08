import type { EndpointSlice } from '../api/types/service.ts';
import { isLoopback } from '../base/ip.ts';
import type { ApiClient } from '../client/api-client.ts';
import { endpointSlices } from '../client/resources.ts';
import type { Address } from '../platform/network.ts';

const serviceLabel = 'kubernetes.io/service-name';
/** Selects the EndpointSlices of the `kubernetes` Service. */
export const apiServerSlices = { namespace: 'default', labelSelector: `${serviceLabel}=kubernetes` };

export function isApiServerSlice({ metadata }: EndpointSlice): boolean {
  return metadata.namespace === 'default' && metadata.labels?.[serviceLabel] === 'kubernetes';
}

/**
 * Returns the addresses that the API servers advertise, or undefined if none has done so yet. Rejects with
 * ApiError or NetworkError.
 */
export async function findApiServers(client: ApiClient): Promise<readonly Address[] | undefined> {
  return apiServersIn((await client.resource(endpointSlices).list(apiServerSlices)).items);
}

/**
 * Returns the addresses in the API servers' EndpointSlices, or undefined if they have none. Loopback addresses are
 * published only for pods, because the hosts of such a cluster keep their configured servers.
 */
export function apiServersIn(slices: readonly EndpointSlice[]): readonly Address[] | undefined {
  const found = slices.flatMap(({ endpoints, ports }) =>
    (endpoints ?? []).flatMap(({ addresses }) =>
      (ports ?? []).flatMap(({ port }) =>
        port === undefined
          ? []
          : addresses.filter((host) => !isLoopback(host)).map((host) => ({ host, port })),
      ),
    ),
  );
  return found.length === 0 ? undefined : found;
}
