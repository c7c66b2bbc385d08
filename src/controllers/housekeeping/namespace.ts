import { withCondition, type Condition } from '../../api/conditions.ts';
import { mapOf } from '../../api/json.ts';
import { isApiError } from '../../api/status.ts';
import { formatTime } from '../../api/time.ts';
import type { ApiObject, Namespace } from '../../api/types.ts';
import type { ResourceRef } from '../../client/api-client.ts';
import { discoverResources } from '../../client/discovery.ts';
import { namespaces, pods } from '../../client/resources.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { forEachParallel, reconcilingController } from '../reconcile-loop.ts';
import { writeStatus } from '../status.ts';
import { enqueueFrom } from '../triggers.ts';

const workers = 5;
const finalizer = 'kubernetes';

/** How soon a namespace that is not empty yet is looked at again. */
const remainingMillis = 1_000;

/** An object that was still there. */
interface Remnant {
  /** `deployments.apps` */
  readonly resource: string;
  readonly finalizers: readonly string[];
}

/** Empties namespaces that are being deleted, and then lets them go. */
export const namespace: Controller = reconcilingController(
  'namespace-controller',
  workers,
  (context, queue) => {
    const known = enqueueFrom(context.informers.get(namespaces), queue);
    return async (key) => {
      const target = known.get(key);
      if (target?.metadata.deletionTimestamp === undefined) return;
      if (!(target.spec?.finalizers ?? []).includes(finalizer)) return;
      const remnants = await empty(context, key);
      if (remnants.length === 0) return await finalize(context, target);
      await report(context, target, remnants);
      queue.addAfter(key, remainingMillis);
    };
  },
);

/** Deletes what is there, read from the server and not from a cache. */
async function empty(context: ControllerContext, name: string): Promise<readonly Remnant[]> {
  // No pod may outlive the NetworkPolicy that confines it (KEP-5080).
  let remnants = await deleteAll(context, pods, name);
  if (remnants.length > 0) return remnants;
  for (const ref of await discoverResources(context.client)) {
    if (ref.namespaced && ref.verbs.includes('list') && ref.verbs.includes('delete')) {
      remnants = remnants.concat(await deleteAll(context, ref, name));
    }
  }
  return remnants;
}

async function deleteAll(
  { client }: ControllerContext,
  ref: ResourceRef<ApiObject>,
  name: string,
): Promise<readonly Remnant[]> {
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

/** Tells whoever wonders about a namespace that stays Terminating what it waits for. */
async function report(
  { client, platform }: ControllerContext,
  target: Namespace,
  remnants: readonly Remnant[],
): Promise<void> {
  const now = formatTime(platform.clock.wallMillis());
  await writeStatus(client.resource(namespaces), target, (current) => {
    const before = mapOf(current.status);
    const status = conditionsOf(remnants).reduce((sofar, each) => withCondition(sofar, each, now), before);
    return status === before ? undefined : { ...current, status };
  });
}

function conditionsOf(remnants: readonly Remnant[]): readonly Condition[] {
  const resources = remnants.map(({ resource }) => resource);
  const finalizers = remnants.flatMap((remnant) => remnant.finalizers);
  return [
    {
      type: 'NamespaceContentRemaining',
      status: 'True',
      reason: 'SomeResourcesRemain',
      message: `Some resources are remaining: ${counted(resources, 'has')}`,
    },
    {
      type: 'NamespaceFinalizersRemaining',
      ...(finalizers.length === 0
        ? {
            status: 'False',
            reason: 'ContentHasNoFinalizers',
            message: 'All content-preserving finalizers finished',
          }
        : {
            status: 'True',
            reason: 'SomeFinalizersRemain',
            message: `Some content in the namespace has finalizers remaining: ${counted(finalizers, 'in')}`,
          }),
    },
  ];
}

function counted(names: readonly string[], link: string): string {
  const counts = new Map<string, number>();
  for (const name of names.toSorted()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].map(([name, count]) => `${name} ${link} ${count} resource instances`).join(', ');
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
