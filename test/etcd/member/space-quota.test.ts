import { describe, expect, it } from 'vitest';

import { StoreCluster } from '../store-cluster.ts';

const noSpace = 'etcdserver: mvcc: database space exceeded';
const value = 'x'.repeat(10_000);

/** Starts a cluster whose quota has room for 19 values, and puts `count` of them through a follower. */
async function filled(count: number, reclaimsSpace: boolean) {
  const options = { quotaBytes: 200_000, reclaimsSpace };
  const cluster = new StoreCluster(1, options);
  const leader = await cluster.elect();
  const host = cluster.hosts.find((each) => each !== leader)!;
  await cluster.put(leader, 'first', '');
  for (let i = 0; i < count; i++) await cluster.put(host, `k${i}`, value);
  return { cluster, leader, host, options, alarms: () => cluster.member(leader)!.alarms() };
}

describe('the space quota', () => {
  it('applies to a client in the same process, and by default stays alarmed as in etcd', async () => {
    const { cluster, leader, host, alarms } = await filled(19, false);
    await expect(cluster.put(host, 'more', value)).rejects.toThrow(noSpace);
    await expect(cluster.put(leader, 'small', '')).rejects.toThrow(noSpace);
    await cluster.settle('delete', () => cluster.client(host).deleteRange({ key: 'k', rangeEnd: 'l' }));
    await cluster.world.run({ forMillis: 5000 });
    expect(alarms()).toHaveLength(1);
    expect(cluster.member(leader)!.store.compactRevision).toBe(0);
  });

  it.each([0, 14])('is not reached by rewriting one key beside %i others', async (others) => {
    const { cluster, host, alarms } = await filled(others, true);
    for (let i = 0; i < 100; i++) await cluster.put(host, 'one', value);
    expect(alarms()).toEqual([]);
  });

  it.each(['up', 'down'])('is disarmed after a delete, with the member that raised it %s', async (state) => {
    const { cluster, leader, host, alarms } = await filled(19, true);
    await expect(cluster.put(host, 'more', value)).rejects.toThrow(noSpace);
    if (state === 'down') host.kill();
    await cluster.world.run({ forMillis: 5000 });
    expect(alarms()).toHaveLength(1);
    await cluster.settle('delete', () => cluster.client(leader).deleteRange({ key: 'k2', rangeEnd: 'k6' }));
    await cluster.until('the end of the alarm', () => alarms().length === 0);
    await cluster.put(leader, 'more', value);
  });

  it('is disarmed after a restart with a larger quota', async () => {
    const { cluster, host, options, alarms } = await filled(19, true);
    await expect(cluster.put(host, 'more', value)).rejects.toThrow(noSpace);
    options.quotaBytes *= 2;
    host.kill();
    host.restart();
    await cluster.until('the end of the alarm', () => alarms().length === 0);
    await cluster.put(host, 'more', value);
  });
});
