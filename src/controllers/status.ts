import { isApiError } from '../api/meta/status.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ResourceClient } from '../client/api-client.ts';

/**
 * Writes what was found out about an object into its status, whoever changed the rest meanwhile. `withStatus` gives the object as it
 * should be, or undefined if it is so. Nothing happens to what is gone.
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
