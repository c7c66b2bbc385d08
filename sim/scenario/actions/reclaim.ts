import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { deleteObject, patchObject } from '../../cluster/admin/requests.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import {
  supportedOnHosts,
  rolesOf,
  rolesSchema,
  type OperatorContext,
  type PortableAction,
  type Roles,
} from './action.ts';
import { cordon, isEvictable, uncordon } from './drain.ts';
import { holdsWithin, placedPods, procedure, withNewTask } from './procedure.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { hostFault } from './footprint.ts';

interface Reclaim {
  readonly host: Roles;
  readonly notice?: string;
  readonly for?: string;
}

export const reclaimDefaults = { notice: '30s', for: '60s' } as const;
const bootMillisMax = 60_000;

/**
 * `reclaim: {host: {zone: a}}` takes machines away, as a provider does with spot capacity. Their pods have `notice` to
 * terminate, whatever their disruption budgets. After `for`, the nodes return without pods or images.
 */
export const reclaim: PortableAction<Reclaim> = {
  name: 'reclaim',
  real: supportedOnHosts,
  ...hostFault,
  schema: objectSchema({ host: rolesSchema, notice: durationSchema, for: durationSchema }, ['host']),
  roles: (value) => rolesOf(value.host),
  check: (value, scope) => procedure.check(value, scope) ?? cordon.check?.(value.host, scope),
  async perform(value, context) {
    const { host: targets, notice, for: downtime } = { ...reclaimDefaults, ...value };
    const { state, cloud } = context;
    const { hosts } = await cordon.perform(targets, context);
    const names = hosts.map(({ name }) => name);
    const victims = placedPods(state).filter(({ spec }) => names.includes(spec.nodeName ?? ''));
    const remaining = (): readonly Pod[] =>
      victims.filter(({ metadata }) => state.byUid(metadata.uid) !== undefined);
    state.injected.add(
      victims.map(({ metadata }) => metadata.uid),
      context.world.now,
    );
    const noticeSeconds = Math.floor(durationMillis(notice) / 1000);
    if (noticeSeconds > 0) {
      for (const pod of victims.filter(isEvictable)) {
        await markReclaimed(pod, context);
        await deletePod(pod, noticeSeconds, context);
      }
      await holdsWithin(1000 * noticeSeconds, () => !remaining().some(isEvictable), context);
    }
    for (const host of hosts) host.crash();
    context.record('crash', hosts);
    for (const pod of remaining()) await deletePod(pod, 0, context);
    for (const name of names) {
      cloud?.imagesOf(name).clear();
      // The provider knows that the machine is gone, so its disks can be detached.
      const ref = { resource: nodes, name, namespace: undefined };
      await patchObject(
        ref,
        { type: 'merge', subresource: 'status' },
        () => ({ status: { volumesInUse: [] } }),
        withNewTask(context),
      );
    }
    await context.sleep(durationMillis(downtime));
    for (const host of hosts) host.restart();
    await holdsWithin(
      bootMillisMax,
      () => names.flatMap((name) => state.get(nodes, undefined, name) ?? []).every(isNodeReady),
      context,
    );
    await uncordon.perform(names, withNewTask(context));
    return { hosts, effect: victims.length > 0 || 'no selected node had a pod', faults: [] };
  },
};

/** Records why the pod terminates, as an eviction does. */
async function markReclaimed(
  { metadata: { name, namespace, uid } }: Pod,
  context: OperatorContext,
): Promise<void> {
  const conditions = [{ type: 'DisruptionTarget', status: 'True', reason: 'NodeReclaimed' }];
  try {
    await patchObject(
      { resource: pods, name, namespace },
      { type: 'strategic', subresource: 'status' },
      () => ({ status: { conditions } }),
      context,
    );
  } catch (error) {
    // Its controller may have deleted the pod in the meantime.
    if (!(error instanceof ScenarioError) || context.state.byUid(uid) !== undefined) throw error;
  }
}

function deletePod(
  { metadata: { name, namespace, uid }, spec }: Pod,
  secondsMax: number,
  context: OperatorContext,
): Promise<void> {
  const gracePeriodSeconds = Math.min(spec.terminationGracePeriodSeconds ?? secondsMax, secondsMax);
  return deleteObject(
    { resource: pods, name, namespace },
    { uid, propagationPolicy: 'Background', gracePeriodSeconds },
    withNewTask(context),
  );
}
