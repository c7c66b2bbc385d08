import { expect, it } from 'vitest';

import { StoreCluster } from '../store-cluster.ts';

const mebibyte = 1024 * 1024;

it('retains little of the log on a sole member, which has no follower to serve', async () => {
  let loadedBytes = 0;
  const observer = new Proxy(
    {
      traced: undefined,
      opened: (_id, { entries }) => (loadedBytes = entries.reduce((sum, { data }) => sum + data.length, 0)),
    },
    { get: (own, name) => (name in own ? own[name] : () => {}) },
  );
  const cluster = new StoreCluster(1, { observer, strictReconfigCheck: false });
  const leader = await cluster.elect();
  for (const host of cluster.hosts.filter((each) => each !== leader)) {
    const { id } = cluster.member(host)!;
    await cluster.settle('removal', () => cluster.member(leader)!.memberRemove(id));
  }
  const value = new Uint8Array(mebibyte);
  await cluster.settle('puts', async () => {
    for (let i = 0; i < 20; i++) await cluster.client(leader).put({ key: `k${i}`, value });
  });
  // Lets the last truncation end, in simulated time.
  await cluster.world.run({ forMillis: 1000 });
  leader.kill();
  leader.restart();
  await cluster.until('the replay', () => cluster.member(leader)?.store.keyCount === 20);
  expect(loadedBytes).toBeGreaterThan(0);
  expect(loadedBytes).toBeLessThan(16 * mebibyte);
});
