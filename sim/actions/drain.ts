import { isApiError } from '../../src/api/meta/status.ts';
import { nodes, pods } from '../../src/client/resources.ts';
import { hostsOf, onHosts, rolesOf, rolesSchema, type GroundAction, type OperatedStage } from './action.ts';
import { retry } from './retry.ts';

/**
 * `drain: agent-1` cordons the node and evicts its pods, like `kubectl drain`. It does not wait for the pods
 * to terminate.
 */
export const drain: GroundAction = {
  name: 'drain',
  schema: rolesSchema,
  roles: rolesOf,
  real: onHosts,
  async perform(value, stage) {
    const hosts = hostsOf(value, stage);
    for (const { name } of hosts) {
      await setUnschedulable(name, true, stage);
      const { items } = await retry(`listing the pods of ${name}`, stage, () =>
        stage.api.resource(pods).list({ fieldSelector: `spec.nodeName=${name}` }),
      );
      for (const { metadata } of items) await evict(metadata, stage);
    }
    return hosts;
  },
};

/** `uncordon: agent-1` marks the node schedulable again. */
export const uncordon: GroundAction = {
  name: 'uncordon',
  schema: rolesSchema,
  roles: rolesOf,
  real: onHosts,
  async perform(value, stage) {
    const hosts = hostsOf(value, stage);
    for (const { name } of hosts) await setUnschedulable(name, false, stage);
    return hosts;
  },
};

type Operator = Pick<OperatedStage, 'api' | 'sleep'>;

async function setUnschedulable(node: string, unschedulable: boolean, stage: Operator): Promise<void> {
  await retry(`${unschedulable ? 'cordoning' : 'uncordoning'} ${node}`, stage, () =>
    stage.api.resource(nodes).patch(node, { spec: { unschedulable } }, { type: 'merge' }),
  );
}

/** Evicts a pod, retrying while a disruption budget rejects the eviction. */
async function evict(
  { name, namespace = 'default' }: { readonly name: string; readonly namespace?: string },
  stage: Operator,
): Promise<void> {
  const body = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  await retry(`evicting ${name}`, stage, async () => {
    try {
      await stage.api.resource(pods).subresource('POST', name, 'eviction', { namespace, body });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  });
}
