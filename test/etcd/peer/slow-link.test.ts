import { expect, it } from 'vitest';

import { StoreCluster } from '../store-cluster.ts';

it('catches a follower up over a slow link without overflowing the buffer of the link', async () => {
  const limits = { 'etcd.peer-buffer-bytes': 80_000 };
  const cluster = new StoreCluster(1, { appendBytesMax: 1000 }, limits);
  const leader = await cluster.elect();
  const follower = cluster.hosts.find((host) => host !== leader)!;
  await cluster.put(leader, 'first', '');
  cluster.world.path(leader, follower).faults.bytesPerSecond = 50_000;
  for (let i = 0; i < 100; i++) await cluster.put(leader, `key-${i}`, 'x'.repeat(4000));
  const { applied } = cluster.member(leader)!;
  const startMillis = cluster.world.now;
  await cluster.until('the follower catches up', () => cluster.member(follower)!.applied >= applied);
  // The link needs 8 simulated seconds to carry each value once.
  expect(cluster.world.now - startMillis).toBeLessThan(12_000);
});
