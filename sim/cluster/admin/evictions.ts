import { ApiError, isApiError } from '../../../src/api/meta/status.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { evictPod } from '../../../src/client/evict-pod.ts';
import { pods } from '../../../src/client/resources.ts';
import { Denial } from '../input/scenario-error.ts';
import { retry, waitUntil } from './retry.ts';
import type { Operator } from './requests.ts';

/** The interval between evictions that a disruption budget rejects. kubectl waits five seconds. */
const blockedMillis = 1000;

/** Evicts pods through the Eviction API. A pod that a disruption budget protects does not delay the others. */
export async function evictPods(victims: readonly Pod[], operator: Operator): Promise<void> {
  let remaining = victims;
  await waitUntil(
    operator,
    blockedMillis,
    async () => {
      const blocked: { readonly pod: Pod; readonly reason: string }[] = [];
      for (const pod of remaining) {
        const reason = await tryEvict(pod, operator);
        if (reason !== undefined) blocked.push({ pod, reason });
      }
      remaining = blocked.map(({ pod }) => pod);
      const [first] = blocked;
      return first && `cannot evict ${first.pod.metadata.name}: ${first.reason}`;
    },
    Denial,
  );
}

/** Returns why the eviction is not allowed now, or undefined if the pod is evicted or gone. */
export function tryEvict({ metadata }: Pod, operator: Operator): Promise<string | undefined> {
  const { name, namespace = 'default', uid } = metadata;
  const client = operator.api.resource(pods);
  return retry(`evicting ${name}`, operator, async () => {
    try {
      await evictPod(operator.api, metadata);
    } catch (error) {
      if (isApiError(error, 'NotFound') || (isApiError(error, 'Conflict') && error.message.includes('UID'))) {
        return undefined;
      }
      if (!(error instanceof ApiError && error.code === 429)) throw error;
      // The budget is checked before the precondition, so it may be protecting the replacement.
      if ((await client.get(name, namespace)).metadata.uid !== uid) return undefined;
      return error.status.details?.causes?.[0]?.message ?? error.message;
    }
    return undefined;
  });
}
