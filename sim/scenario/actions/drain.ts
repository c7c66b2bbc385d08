import { isNodeReady } from '../../../src/api/nodes/node-state.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { nodes, pods } from '../../../src/client/resources.ts';
import { ScenarioError } from '../../cluster/input/scenario-error.ts';
import { evictPods } from '../../cluster/admin/evictions.ts';
import { find, patchObject, type ObjectRef, type Operator } from '../../cluster/admin/requests.ts';
import {
  hostsOf,
  type Performed,
  operation,
  rolesOf,
  rolesSchema,
  type OperatorContext,
  type PortableAction,
  type Roles,
} from './action.ts';
import { roleText } from '../../cluster/roles.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import { retry, waitUntil } from '../../cluster/admin/retry.ts';
import { pendingEffect } from '../effects.ts';
import type { Fault } from './fault.ts';

const pollMillis = 250;

const nodeOperation = {
  ...operation,
  schema: rolesSchema,
  roles: rolesOf,
  check(value: Roles): string | undefined {
    const server = rolesOf(value).find(
      (role) =>
        typeof role === 'string' &&
        /^(((scheduler|controller)-)?leader|servers|server-\d+|follower(s|\[\d+\]))$/.test(role),
    );
    return server && `targets ${roleText(server)}, but only agents are nodes; name an agent`;
  },
};

/** A cordon disturbs nothing that is running. */
const cordoned: Fault = { endedBy: 'uncordon', isActive: () => false };

/**
 * `drain: agent-1` acts like `kubectl drain --ignore-daemonsets --delete-emptydir-data --force`. It cordons all
 * targeted nodes, and then drains one at a time: it evicts the node's pods and waits until they are gone.
 */
export const drain: PortableAction<Roles> = {
  ...nodeOperation,
  name: 'drain',
  targets: () => ({}),
  async perform(value, context) {
    let evicted = 0;
    const { hosts } = await setUnschedulable(value, true, context);
    for (const { name } of hosts) {
      const victims = (await podsOn(name, context)).filter(isEvictable);
      evicted += victims.length;
      await evictPods(victims, context);
      await awaitTermination(name, victims, context);
    }
    return { hosts, effect: evicted > 0 || 'no selected node had a pod to evict', faults: [cordoned] };
  },
};

/** `cordon: agent-1` marks the node unschedulable. */
export const cordon: PortableAction<Roles> = {
  ...nodeOperation,
  name: 'cordon',
  targets: () => ({ cordons: true }),
  perform: (value, context) => setUnschedulable(value, true, context),
};

/** `uncordon: agent-1` marks the node schedulable again. */
export const uncordon: PortableAction<Roles> = {
  ...nodeOperation,
  name: 'uncordon',
  targets: () => ({}),
  perform: (value, context) => setUnschedulable(value, false, context),
};

/** Patches the nodes among the targets and returns them. A zone may also contain servers, which are not nodes. */
async function setUnschedulable<H extends TargetHost>(
  targets: Roles,
  unschedulable: boolean,
  context: OperatorContext<H>,
): Promise<Performed<H>> {
  const servers = context.hosts('servers');
  const hosts = hostsOf(targets, context).filter((host) => !servers.includes(host));
  if (hosts.length === 0)
    throw new ScenarioError('the target has only servers, which are not nodes; name an agent');
  const { effect, occur } = pendingEffect(
    `the nodes were already ${unschedulable ? 'cordoned' : 'schedulable'}`,
  );
  for (const { name } of hosts) {
    await patchObject(nodeRef(name), { type: 'merge' }, () => ({ spec: { unschedulable } }), {
      ...context,
      onChange: occur,
    });
  }
  return { hosts, effect, isHarmless: !unschedulable, faults: unschedulable ? [cordoned] : [] };
}

function nodeRef(name: string): ObjectRef<Node> {
  return { resource: nodes, name, namespace: undefined };
}

async function podsOn(node: string, operator: Operator): Promise<readonly Pod[]> {
  const { items } = await retry(`listing the pods of ${node}`, operator, () =>
    operator.api.resource(pods).list({ fieldSelector: `spec.nodeName=${node}` }),
  );
  return items;
}

/** DaemonSet pods and mirror pods would be created again on the same node. */
export function isEvictable({ metadata: { ownerReferences = [], annotations = {} } }: Pod): boolean {
  const isDaemon = ownerReferences.some(
    ({ kind, controller }) => controller === true && kind === 'DaemonSet',
  );
  return !isDaemon && annotations['kubernetes.io/config.mirror'] === undefined;
}

/** Waits until the pods are gone, or until the node is not Ready, because its kubelet then cannot remove them. */
async function awaitTermination(name: string, victims: readonly Pod[], operator: Operator): Promise<void> {
  const uids = new Set(victims.map(({ metadata }) => metadata.uid));
  await waitUntil(operator, pollMillis, async () => {
    const left = (await podsOn(name, operator)).find(({ metadata }) => uids.has(metadata.uid));
    const node = left && (await find(nodeRef(name), operator));
    return node !== undefined && isNodeReady(node)
      ? `${left?.metadata.name} is still terminating on ${name}`
      : undefined;
  });
}
