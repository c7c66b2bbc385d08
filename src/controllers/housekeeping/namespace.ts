import { withCondition } from '../../api/meta/conditions.ts';
import { mapOf } from '../../api/formats/json.ts';
import { ApiError, isApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { Namespace } from '../../api/types/core.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import type { ResourceRef } from '../../client/api-client.ts';
import { discoverResources } from '../../client/discovery.ts';
import { namespaces, pods } from '../../client/resources.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { forEachParallel, reconcilingController } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import { enqueueFrom } from '../triggers.ts';
import { namespaceConditions, type DeletionBlockers, type RemainingObject } from './namespace-conditions.ts';

const workers = 5;
/** A pass lists dozens of resources. One at a time, a slow API server would keep other namespaces waiting. */
const resourcesInFlightMax = defineLimit('controllers.namespace-resources-in-flight', 8, [1, 2]);
const finalizer = 'kubernetes';

/** Delay before rechecking a namespace that is not empty yet. */
const remainingMillis = 1_000;
/** Delay before rechecking a namespace that is blocked by an error. */
const blockedMillis = 5_000;

/** Deletes the content of terminating namespaces, and then removes their finalizer. */
export const namespace: Controller = reconcilingController(
  'namespace-controller',
  workers,
  (context, queue) => {
    const lister = enqueueFrom(context.informers.get(namespaces), queue);
    return async (key) => {
      const target = lister.get(key);
      if (target?.metadata.deletionTimestamp === undefined) return;
      if (!(target.spec?.finalizers ?? []).includes(finalizer)) return;
      if (!(await isCurrent(context, target))) return;
      const blockers = await deleteContent(context, key);
      const isBlocked = blockers.stale.length + blockers.failures.length > 0;
      publishBlockers(context, key, blockers);
      if (blockers.remaining.length === 0 && !isBlocked) return await finalize(context, target);
      await updateConditions(context, target, blockers);
      queue.addAfter(key, isBlocked ? blockedMillis : remainingMillis);
    };
  },
);

/** Remaining objects are no error, because they may take any time to terminate. */
function publishBlockers({ platform }: ControllerContext, name: string, blockers: DeletionBlockers): void {
  const component = 'namespace deletion';
  if (blockers.stale.length + blockers.failures.length === 0)
    return platform.lastingErrors?.clear(component, name);
  platform.lastingErrors?.publish({
    component,
    object: name,
    cause: namespaceConditions(blockers)
      .filter(({ status }) => status === 'True')
      .map(({ message }) => message)
      .join('; '),
    remedy: 'repair or delete the APIService, webhook or policy that this names',
    lifetimeMillis: 3 * blockedMillis,
  });
}

/** Confirms with the server that the namespace has not been replaced by one with the same name (M3 in controller-manager.ts). */
async function isCurrent({ client }: ControllerContext, { metadata }: Namespace): Promise<boolean> {
  try {
    return (await client.resource(namespaces).get(metadata.name)).metadata.uid === metadata.uid;
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
    return false;
  }
}

/** Deletes the namespace's content, listing it from the server instead of a cache. */
async function deleteContent(context: ControllerContext, name: string): Promise<DeletionBlockers> {
  let remaining: readonly RemainingObject[] = [];
  const failures: string[] = [];
  const deleteResource = async (ref: ResourceRef<ApiObject>): Promise<void> => {
    try {
      const found = await deleteAll(context, ref, name);
      remaining = remaining.concat(found);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      failures.push(error.message);
    }
  };
  // Delete the pods first, so that none outlives the NetworkPolicy that confines it (KEP-5080).
  await deleteResource(pods);
  if (remaining.length + failures.length > 0) return { remaining, failures, stale: [] };
  const { served, stale } = await discoverResources(context.client);
  const deletable = served.filter(
    (ref) => ref.namespaced && ref.verbs.includes('list') && ref.verbs.includes('delete'),
  );
  await inParallel(deletable, resourcesInFlightMax.value, deleteResource);
  return { remaining, failures, stale };
}

async function deleteAll(
  { client }: ControllerContext,
  ref: ResourceRef<ApiObject>,
  name: string,
): Promise<readonly RemainingObject[]> {
  const resource = client.resource(ref);
  const { items } = await resource.list({ namespace: name });
  const live = items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  await forEachParallel(live, async ({ metadata }) => {
    try {
      const { uid } = metadata;
      await resource.delete(metadata.name, { namespace: name, uid, propagationPolicy: 'Background' });
    } catch (error) {
      if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) throw error;
    }
  });
  return items.map(({ metadata: { finalizers = [] } }) => ({
    resource: `${ref.resource}.${ref.group}`,
    finalizers,
  }));
}

/** Writes conditions that explain why the namespace is still Terminating. */
async function updateConditions(
  { client, platform }: ControllerContext,
  target: Namespace,
  blockers: DeletionBlockers,
): Promise<void> {
  const now = formatTime(platform.clock.wallMillis());
  await writeStatus(client.resource(namespaces), target, (current) => {
    const before = mapOf(current.status);
    const status = namespaceConditions(blockers).reduce(
      (accumulated, each) => withCondition(accumulated, each, now),
      before,
    );
    return status === before ? undefined : { ...current, status };
  });
}

async function finalize({ client }: ControllerContext, target: Namespace): Promise<void> {
  const finalizers = (target.spec?.finalizers ?? []).filter((each) => each !== finalizer);
  const body: Namespace = { ...target, spec: { ...target.spec, finalizers } };
  try {
    await client.resource(namespaces).subresource('PUT', target.metadata.name, 'finalize', { body });
  } catch (error) {
    if (!isApiError(error, 'NotFound')) throw error;
  }
}
