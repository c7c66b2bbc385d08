/** Evicts a pod through the Eviction API, which enforces disruption budgets. */

import type { ApiClient } from './api-client.ts';
import { pods } from './resources.ts';

/** The UID keeps a retry from evicting a StatefulSet's replacement, which has the same name. @throws ApiError */
export async function evictPod(
  client: ApiClient,
  { name, namespace = 'default', uid }: { name: string; namespace?: string; uid: string },
  gracePeriodSeconds?: number,
): Promise<void> {
  const body = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name, namespace },
    deleteOptions: {
      preconditions: { uid },
      ...(gracePeriodSeconds !== undefined && { gracePeriodSeconds }),
    },
  };
  await client.resource(pods).subresource('POST', name, 'eviction', { namespace, body });
}
