import { isApiError } from '../api/meta/status.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ResourceClient } from '../client/api-client.ts';

/** Adds a finalizer unless it is present. */
export async function addFinalizer<T extends ApiObject>(
  client: ResourceClient<T>,
  object: T,
  finalizer: string,
): Promise<void> {
  const { finalizers = [] } = object.metadata;
  if (!finalizers.includes(finalizer)) await write(client, object, [...finalizers, finalizer]);
}

/** Removes a finalizer if it is present. */
export async function removeFinalizer<T extends ApiObject>(
  client: ResourceClient<T>,
  object: T,
  finalizer: string,
): Promise<void> {
  const { finalizers = [] } = object.metadata;
  if (!finalizers.includes(finalizer)) return;
  await write(
    client,
    object,
    finalizers.filter((each) => each !== finalizer),
  );
}

async function write<T extends ApiObject>(
  client: ResourceClient<T>,
  object: T,
  finalizers: readonly string[],
): Promise<void> {
  try {
    await client.update({ ...object, metadata: { ...object.metadata, finalizers } });
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
  }
}
