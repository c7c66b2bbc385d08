import type { ApiObject, NewObject } from '../../src/api/types/meta.ts';
import { must } from '../../src/base/assert.ts';
import { isApiError } from '../../src/api/meta/status.ts';
import type { ApiClient, ResourceRef } from '../../src/client/api-client.ts';
import * as resources from '../../src/client/resources.ts';
import { retry, type Sleeper } from '../actions/retry.ts';

/** The kinds that a scenario can create. */
export const creatableKinds: readonly ResourceRef<ApiObject>[] = Object.values(
  resources,
) as readonly ResourceRef<ApiObject>[];

/** Creates a scenario's objects in order, retrying each until the API server has it. */
export async function createObjects(
  objects: readonly NewObject<ApiObject>[],
  context: { readonly api: ApiClient } & Sleeper,
): Promise<void> {
  for (const object of objects) {
    const ref = must(creatableKinds.find(({ kind }) => kind === object.kind));
    await retry(`creating ${object.kind} ${object.metadata.name}`, context, async () => {
      try {
        await context.api
          .resource(ref)
          .create(object, ref.namespaced ? (object.metadata.namespace ?? 'default') : undefined);
      } catch (error) {
        // An earlier attempt may have succeeded although its response was lost.
        if (!isApiError(error, 'AlreadyExists')) throw error;
      }
    });
  }
}
