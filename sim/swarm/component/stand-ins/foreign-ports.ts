import { repairNodePorts } from '../../../../src/apiserver/services/port-repair.ts';
import { EtcdError } from '../../../../src/etcd/errors.ts';
import { defineRules } from '../../../checks/rules/rule.ts';
import type { Run } from '../run.ts';
import type { ApiServers } from './api-servers.ts';

const rules = defineRules('API servers', {
  'ports-repaired': 'A repair allocates exactly the node ports that stored Services use.',
});

const bitmapKey = 'ranges/servicenodeports';
/** They are outside the range from which the servers allocate. */
export const foreignPorts = { used: 31_000, released: 31_001 };

/**
 * Stores what a kube-apiserver leaves: its bitmap, a node port without a key, and a key without a Service. Returns
 * the action that repairs the keys, as a server's bootstrap does.
 */
export async function leaveForeignPorts(
  run: Run,
  servers: ApiServers,
): Promise<(instance: number) => Promise<void>> {
  const { store, objects } = servers;
  const { used, released } = foreignPorts;
  for (const key of [bitmapKey, `${bitmapKey}/${released}`]) await store.put(`/registry/${key}`, {});
  await store.put('/registry/services/specs/other/foreign', {
    kind: 'Service',
    apiVersion: 'v1',
    metadata: { name: 'foreign', namespace: 'other', uid: 'foreign' },
    spec: { type: 'NodePort', ports: [{ port: 80, nodePort: used }] },
  });
  return (instance) =>
    servers.withStore(instance, async (etcd) => {
      try {
        await repairNodePorts(etcd);
        const claimed = [used, released].filter((port) => objects.has(`${bitmapKey}/${port}`)).join();
        run.check(
          rules['ports-repaired'],
          claimed === `${used}`,
          () => `[${claimed}] are allocated instead of [${used}]`,
        );
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
      }
    });
}
