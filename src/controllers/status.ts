import { equalJson } from '../api/formats/json.ts';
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

/** Reports whether both statuses are stored alike, given that the API omits zero counts and empty strings. */
export function isSameStatus(a: object, b: object): boolean {
  return equalJson(withoutZeroValues(a), withoutZeroValues(b));
}

function withoutZeroValues(status: object): unknown {
  return Object.fromEntries(Object.entries(status).filter(([, value]) => value !== 0 && value !== ''));
}
