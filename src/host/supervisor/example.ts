/**
 * The default manifest of `drydock up` is applied once in a cluster's life. It holds a port that other programs
 * need, so it must stay deleted.
 */

import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { namespaces } from '../../client/resources.ts';
import { applyAll, findRemaining } from './verify.ts';

/** The arguments of kubectl that free the example's port. */
export const deleteExampleArguments = '-n default delete rc,service hello';

/** An annotation of the namespace `default`. */
const appliedAnnotation = 'drydock.dev/example-applied';

/** Creates the example's objects unless an earlier start has done so, and returns those that can be verified. */
export async function applyExample(
  client: ApiClient,
  objects: readonly NewObject<ApiObject>[],
): Promise<readonly NewObject<ApiObject>[]> {
  const { metadata } = await client.resource(namespaces).get('default');
  if (metadata.annotations?.[appliedAnnotation] === undefined) {
    await applyAll(client, objects);
    const patch = { metadata: { annotations: { [appliedAnnotation]: 'true' } } };
    await client.resource(namespaces).patch('default', patch, { type: 'merge' });
  }
  return findRemaining(client, objects);
}
