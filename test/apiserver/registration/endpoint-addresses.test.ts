import { describe, expect, it } from 'vitest';

import { leasedAddresses } from '../../../src/apiserver/registration/endpoint-addresses.ts';
import { StoreCluster } from '../../etcd/store-cluster.ts';

describe('the addresses of API servers', () => {
  it('renew without a write, expire if not renewed, and can return', async () => {
    const cluster = new StoreCluster(1);
    const leader = await cluster.elect();
    const addresses = leasedAddresses(cluster.client(leader));
    const renew = (own: string) => cluster.settle('renew', () => addresses(own, async () => []));
    await renew('b');
    expect(await renew('a')).toEqual(['a', 'b']);
    const { store } = cluster.member(leader)!;
    const before = store.revision;
    for (let round = 0; round < 5; round++) {
      await cluster.world.run({ forMillis: 10_000 });
      await renew('a');
    }
    expect(await renew('a')).toEqual(['a']);
    expect(store.revision, 'only the expiry of b').toBe(before + 1);
    expect(await renew('b')).toEqual(['a', 'b']);
  });
});
