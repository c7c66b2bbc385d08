import type { NewObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { isApiError } from '../../../src/api/meta/status.ts';
import { must } from '../../../src/base/assert.ts';
import { err, ok } from '../../../src/base/result.ts';
import { pods } from '../../../src/client/resources.ts';
import { supportedOnHosts, type OperatorContext, type PortableAction } from './action.ts';
import { retry } from '../../cluster/admin/retry.ts';
import { pendingEffect } from '../effects.ts';
import { hostFault } from './footprint.ts';

const pollMillis = 200;

/**
 * `recreate: {pod: db-0}` replaces a pod under the same name, as a StatefulSet does: it deletes the pod,
 * waits until it is gone, and creates it again from `objects`. It runs in the background, so the next step
 * does not wait for it.
 */
export const recreate: PortableAction<{ readonly pod: string }, NewObject<Pod> | undefined> = {
  name: 'recreate',
  real: supportedOnHosts,
  ...hostFault,
  targets: (object) => (object === undefined ? {} : { pods: { pod: must(object.metadata.name) } }),
  schema: {
    type: 'object',
    description: '{pod: db-0}',
    properties: { pod: { type: 'string' } },
    required: ['pod'],
    additionalProperties: false,
  },
  roles: () => [],
  prepare({ pod }, { catalog }) {
    const found = catalog.versions.findLast(
      ({ object }) => object.kind === 'Pod' && object.metadata.name === pod,
    );
    return found !== undefined || !catalog.isReadable
      ? ok(found?.object as NewObject<Pod> | undefined)
      : err(`names ${pod}, but \`objects\` has no such Pod; add it there`);
  },
  perform(value, context) {
    const object = must(value);
    const name = must(object.metadata.name);
    // Without the step's task, there is no time limit: the pod's node may be unreachable for any time.
    const { api, sleep } = context;
    const { effect, occur } = pendingEffect('the run ended before the pod was created again');
    recreatePod(object, name, { api, sleep }).then(occur, (error: unknown) => context.fail(error));
    return { hosts: [], effect, faults: [] };
  },
};

async function recreatePod(
  object: NewObject<Pod>,
  name: string,
  context: Pick<OperatorContext, 'api' | 'sleep'>,
): Promise<void> {
  const client = context.api.resource<Pod>(pods);
  const namespace = object.metadata.namespace ?? 'default';
  const currentUid = (): Promise<string | undefined> =>
    retry(`reading ${name}`, context, async () => {
      try {
        return (await client.get(name, namespace)).metadata.uid;
      } catch (error) {
        if (isApiError(error, 'NotFound')) return undefined;
        throw error;
      }
    });
  const uid = await currentUid();
  // The pod may be gone already, for example after a drain.
  if (uid !== undefined) {
    await retry(`deleting ${name}`, context, async () => {
      try {
        await client.delete(name, { namespace, uid });
      } catch (error) {
        if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) throw error;
      }
    });
    while ((await currentUid()) === uid) await context.sleep(pollMillis);
  }
  await retry(`creating ${name}`, context, async () => {
    try {
      await client.create(object, namespace);
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  });
}
