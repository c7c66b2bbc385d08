import { isApiError } from '../../src/api/meta/status.ts';
import { nodes, pods } from '../../src/client/resources.ts';
import {
  hostsOf,
  supportedOnHosts,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type OperatorContext,
} from './action.ts';
import { retry } from './retry.ts';

/**
 * `drain: agent-1` cordons the node and evicts its pods, like `kubectl drain`. It does not wait for the pods
 * to terminate.
 */
export const drain: PortableAction = {
  name: 'drain',
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedOnHosts,
  async perform(value, context) {
    const hosts = hostsOf(value, context);
    for (const { name } of hosts) {
      await setUnschedulable(name, true, context);
      const { items } = await retry(`listing the pods of ${name}`, context, () =>
        context.api.resource(pods).list({ fieldSelector: `spec.nodeName=${name}` }),
      );
      for (const { metadata } of items) await evict(metadata, context);
    }
    return hosts;
  },
};

/** `uncordon: agent-1` marks the node schedulable again. */
export const uncordon: PortableAction = {
  name: 'uncordon',
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedOnHosts,
  async perform(value, context) {
    const hosts = hostsOf(value, context);
    for (const { name } of hosts) await setUnschedulable(name, false, context);
    return hosts;
  },
};

type Operator = Pick<OperatorContext, 'api' | 'sleep'>;

async function setUnschedulable(node: string, unschedulable: boolean, context: Operator): Promise<void> {
  await retry(`${unschedulable ? 'cordoning' : 'uncordoning'} ${node}`, context, () =>
    context.api.resource(nodes).patch(node, { spec: { unschedulable } }, { type: 'merge' }),
  );
}

/** Evicts a pod, retrying while a disruption budget rejects the eviction. */
async function evict(
  { name, namespace = 'default' }: { readonly name: string; readonly namespace?: string },
  context: Operator,
): Promise<void> {
  const body = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  await retry(`evicting ${name}`, context, async () => {
    try {
      await context.api.resource(pods).subresource('POST', name, 'eviction', { namespace, body });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  });
}
