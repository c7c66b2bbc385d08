import { expect, it, vi } from 'vitest';

import { PeerDiscovery } from '../../../src/etcd/membership/peer-discovery.ts';
import { StoreCluster } from '../store-cluster.ts';

it('with an empty log, looks up an unknown member at the peers that were reported at startup', async () => {
  const cluster = new StoreCluster(1);
  const leader = cluster.member(await cluster.elect());
  const initial = leader.members().filter(({ id }) => id !== leader.id);
  const changed = vi.fn();
  const options = { clusterId: leader.clusterId, initial, known: () => [], isRemoved: () => false, changed };
  let discovery;
  cluster.world.addHost('d', { identity: { user: 'd', groups: [] } }).boot(async (platform) => {
    discovery = new PeerDiscovery({ platform, ...options });
    discovery.lookUp(leader.id);
  });
  await cluster.world.run({ forMillis: 1000 });
  expect(discovery.members().map(({ id }) => id)).toContain(leader.id);
  expect(changed).toHaveBeenCalledOnce();
});
