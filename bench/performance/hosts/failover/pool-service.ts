import { Caller, webPort } from '../../../../sim/test-hosts/service-calls.ts';
import { must } from '../../../../src/base/assert.ts';
import { sum } from '../../../../src/base/lists.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { configMaps, leases, services } from '../../../../src/client/resources.ts';
import { poolConfigMap } from '../../../../src/controllers/network/address-pool.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { create } from '../large-cluster/workloads.ts';
import type { ServingCluster } from './serving-cluster.ts';

export const poolAddress = '10.77.0.200';

/** Publishes the pods `web` at an address of a new pool, and calls it from outside the cluster. */
export async function callPoolService({ hosts }: ServingCluster, api: ApiClient): Promise<Caller> {
  const pool = { metadata: poolConfigMap, data: { addresses: poolAddress } };
  await create(api, configMaps, pool);
  await create(api, services, {
    metadata: { name: 'pooled', namespace: 'default' },
    spec: {
      type: 'LoadBalancer',
      externalTrafficPolicy: 'Local',
      selector: { app: 'web' },
      ports: [{ port: webPort }],
    },
  });
  const caller = new Caller(must(hosts.all[3]), poolAddress, webPort);
  await waitUntil("the pool's address serves", () => caller.isSteadySince(0));
  return caller;
}

/** Counts the changes of the holder of all virtual IPs. */
export async function countMoves(api: ApiClient): Promise<number> {
  const { items } = await api.resource(leases).list({ namespace: 'kube-system' });
  const ofAddresses = items.filter(({ metadata }) => metadata.name.startsWith('drydock-virtual-ip'));
  return sum(ofAddresses.map(({ spec }) => spec.leaseTransitions ?? 0));
}
