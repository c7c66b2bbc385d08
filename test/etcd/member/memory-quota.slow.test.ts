import { describe, expect, it } from 'vitest';

import { emptyBytes } from '../../../src/base/bytes.ts';
import type { EtcdClient } from '../../../src/etcd/client/client.ts';
import { StoreCluster } from '../store-cluster.ts';

const prefix = { key: 'k', rangeEnd: 'l' };
const noSpace = 'etcdserver: mvcc: database space exceeded';

/** Puts the keys `from` to `from + 99` in one transaction. */
function putHundred(client: EtcdClient, from: number): Promise<unknown> {
  const success = Array.from({ length: 100 }, (_, i) => ({
    type: 'put' as const,
    request: { key: `k${from + i}`, value: emptyBytes },
  }));
  return client.txn({ compare: [], success, failure: [] });
}

describe('the memory quota', () => {
  it('raises NOSPACE, survives a restart, and can be disarmed after a delete and a compaction', async () => {
    const cluster = new StoreCluster(1, { memoryQuotaBytes: 20_000 });
    const host = await cluster.elect();
    const member = () => cluster.member(host)!;
    const put = () => cluster.put(host, 'k', 'v');
    const alarmed = () => cluster.until('alarms of all members', () => member().alarms().length === 3);
    const disarm = async (): Promise<void> => {
      for (const alarm of member().alarms())
        await cluster.settle('disarm', () =>
          member().propose({ type: 'alarm', action: 'deactivate', ...alarm }),
        );
    };
    for (const from of [0, 100]) await cluster.settle('txn', () => putHundred(cluster.client(host), from));
    await put();
    expect(member().alarms()).toEqual([]);

    // The followers raise their own alarms, although they received no request.
    await cluster.settle('txn', () => putHundred(cluster.client(host), 200));
    await alarmed();
    await expect(put()).rejects.toThrow(noSpace);
    const request = { type: 'put', request: { key: 'k', value: emptyBytes } } as const;
    const error = await cluster.settle('check', () =>
      member()
        .propose(request)
        .catch((thrown) => thrown),
    );
    expect(error?.code).toBe('resource-exhausted');
    expect(error?.message).toMatch(new RegExp(`^${noSpace}: .* memory on member ${host.name}`));

    await disarm();
    await expect(put()).rejects.toThrow(noSpace);
    expect(member().alarms()).toEqual([{ alarm: 'nospace', memberId: member().id }]);

    host.kill();
    host.restart();
    await cluster.elect();
    await expect(put()).rejects.toThrow(noSpace);
    const client = cluster.client(host);
    expect((await cluster.settle('range', () => client.range(prefix))).count).toBe(301);
    const { header } = await cluster.settle('delete', () => client.deleteRange(prefix));
    await cluster.settle('compact', () => client.compact(header.revision));
    await cluster.until('the compaction', () =>
      cluster.hosts.every((each) => cluster.member(each)!.store.memoryBytes === 0),
    );
    await disarm();
    await put();
    await put();
    expect(member().alarms()).toEqual([]);
  });

  it('limits the retained log, and a follower loads a large snapshot instead', async () => {
    const cluster = new StoreCluster(2, { memoryQuotaBytes: 800_000 });
    const leader = await cluster.elect();
    const follower = cluster.hosts.find((host) => host !== leader)!;
    follower.kill();
    for (let from = 0; from < 6000; from += 100)
      await cluster.settle('txn', () => putHundred(cluster.client(leader), from), 30_000);
    for (let i = 0; i < 5; i++) await cluster.put(leader, 'large', 'x'.repeat(60_000));
    follower.restart();
    const { store } = cluster.member(leader)!;
    await cluster.until('the follower', () => cluster.member(follower)?.store.revision === store.revision);
    expect(cluster.member(follower)!.store.hash()).toEqual(store.hash());
    // The follower did not apply the puts, so it has received a snapshot.
    expect(cluster.member(follower)!.store.totals.puts).toBeLessThan(5);
  });
});
