import { isApiError } from '../api/meta/status.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ResourceClient } from '../client/api-client.ts';

/**
 * Updates an object's status, retrying once on a conflict. `withStatus` returns the updated object, or
 * undefined if no change is needed. Does nothing if the object was deleted or replaced.
 */
export async function writeStatus<T extends ApiObject>(
  client: ResourceClient<T>,
  object: T,
  withStatus: (current: T) => T | undefined,
): Promise<void> {
  const write = async (current: T): Promise<void> => {
    const next = withStatus(current);
    if (next !== undefined) await client.updateStatus(next);
  };
  const { name, namespace, uid } = object.metadata;
  try {
    try {
      await write(object);
    } catch (error) {
      if (!isApiError(error, 'Conflict')) throw error;
      const current = await client.get(name, namespace);
      if (current.metadata.uid === uid) await write(current);
    }
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
  }
}
