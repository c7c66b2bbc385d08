import type { ApiClient } from '../client/api-client.ts';
import { endpointSlices } from '../client/resources.ts';
import type { Address } from '../platform/network.ts';

/**
 * Returns the addresses that the API servers advertise, or undefined if none has done so yet. Rejects with
 * ApiError or NetworkError.
 */
export async function findApiServers(client: ApiClient): Promise<readonly Address[] | undefined> {
  const { items } = await client
    .resource(endpointSlices)
    .list({ namespace: 'default', labelSelector: 'kubernetes.io/service-name=kubernetes' });
  const found = items.flatMap(({ endpoints, ports }) =>
    (endpoints ?? []).flatMap(({ addresses }) =>
      (ports ?? []).flatMap(({ port }) =>
        port === undefined ? [] : addresses.map((host) => ({ host, port })),
      ),
    ),
  );
  return found.length === 0 ? undefined : found;
}
