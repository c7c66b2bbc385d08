import { describe, expect, test } from 'vitest';

import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import * as pb from '../../../src/etcd/proto/concurrency.ts';
import type { LeaseId } from '../../../src/mvcc/types.ts';
import { TestServices, settled, type TestCall } from './single-member.ts';

const lockPath = '/v3lockpb.Lock/Lock';
const lock = [pb.LockRequest, pb.LockResponse] as const;
const unlock = [pb.UnlockRequest, pb.UnlockResponse] as const;
const campaign = [pb.CampaignRequest, pb.CampaignResponse] as const;
const proclaim = [pb.ProclaimRequest, pb.ProclaimResponse] as const;
const leader = [pb.LeaderRequest, pb.LeaderResponse] as const;
const resign = [pb.ResignRequest, pb.ResignResponse] as const;
const path = (method: string): string => `/v3electionpb.Election/${method}`;
const name = encodeUtf8('l');

/** Returns services with the leases 1 to `leases`. */
async function servicesWith(leases: number): Promise<TestServices> {
  const services = new TestServices();
  for (let i = 1; i <= leases; i++) {
    await services.member.propose({ type: 'lease-grant', id: BigInt(i) as LeaseId, ttlSeconds: 60 });
  }
  return services;
}

const revoke = (services: TestServices, lease: number): Promise<unknown> =>
  services.member.propose({ type: 'lease-revoke', id: BigInt(lease) as LeaseId });

describe('Lock', () => {
  test('names the key after the lock and the lease in hex, and grants a 60 s lease if none is given', async () => {
    const services = await servicesWith(10);
    const mine = await services.call(lockPath, lock, { name, lease: 10n });
    expect(decodeUtf8(mine.key)).toBe('l/a');
    expect(mine.header).toMatchObject({ revision: 2, raftTerm: 2 });
    expect((await services.call(lockPath, lock, { name, lease: 10n })).header, 'already held').toEqual(
      mine.header,
    );
    const other = await services.call(lockPath, lock, { name: encodeUtf8('m') });
    expect(decodeUtf8(other.key)).toBe('m/1001');
    expect(services.member.store.lease(0x1001n as LeaseId)?.ttlSeconds).toBe(60);
  });

  test('returns failures with the code Unknown, as etcd does', async () => {
    const services = await servicesWith(0);
    await expect(services.call(lockPath, lock, { name, lease: 7n })).rejects.toThrow(
      '2 etcdserver: requested lease not found',
    );
    await expect(services.call('/v3lockpb.Lock/Unlock', unlock)).rejects.toThrow(
      '2 etcdserver: key is not provided',
    );
    await services.call('/v3lockpb.Lock/Unlock', unlock, { key: encodeUtf8('l/nobody') });
  });

  test('grants the lock to waiters in order of arrival', async () => {
    const services = await servicesWith(4);
    await services.call(lockPath, lock, { name, lease: 1n });
    const waiting: TestCall[] = [];
    for (const lease of [3n, 2n, 4n]) {
      waiting.push(services.begin(lockPath, pb.LockRequest, { name, lease }));
      await settled();
    }
    const have = (): number[] => waiting.map((call) => call.messages.length);
    expect(have()).toEqual([0, 0, 0]);
    // A waiter in the middle cancels. That must not give anyone the lock.
    waiting[1]!.cancel();
    await settled();
    expect(services.member.store.leaseKeys(2n as LeaseId), 'it left the queue').toEqual([]);
    expect(have()).toEqual([0, 0, 0]);
    await services.call('/v3lockpb.Lock/Unlock', unlock, { key: encodeUtf8('l/1') });
    await settled();
    expect(have()).toEqual([1, 0, 0]);
    await revoke(services, 3);
    await settled();
    expect(have()).toEqual([1, 0, 1]);
  });

  test('does not grant the lock to a lease that expired while waiting (jepsen.io/analyses/etcd-3.4.3)', async () => {
    const services = await servicesWith(3);
    await services.call(lockPath, lock, { name, lease: 1n });
    const expired = services.begin(lockPath, pb.LockRequest, { name, lease: 2n });
    await settled();
    const next = services.begin(lockPath, pb.LockRequest, { name, lease: 3n });
    await settled();
    await revoke(services, 2);
    await settled();
    expect(next.messages, 'the first holder still has the lock').toEqual([]);
    await revoke(services, 1);
    await settled();
    await expect(expired.ended).rejects.toThrow('2 mutex: session is expired');
    expect(next.messages).toHaveLength(1);
  });

  test('does not wake a waiter on compaction', async () => {
    const services = await servicesWith(2);
    await services.call(lockPath, lock, { name, lease: 1n });
    const waiting = services.begin(lockPath, pb.LockRequest, { name, lease: 2n });
    await settled();
    for (const value of ['x', 'y']) {
      await services.member.propose({ type: 'put', request: { key: 'k', value: encodeUtf8(value) } });
    }
    await services.member.propose({ type: 'compact', revision: services.member.store.revision });
    await settled();
    expect(waiting.messages).toEqual([]);
    await revoke(services, 1);
    await waiting.ended;
  });
});

describe('Election', () => {
  const value = encodeUtf8('v');

  test('responds to Campaign, Leader, Proclaim and Resign as etcd 3.5 does', async () => {
    const services = await servicesWith(5);
    await expect(services.call(path('Leader'), leader, { name })).rejects.toThrow('2 election: no leader');
    const won = await services.call(path('Campaign'), campaign, { name, lease: 5n, value });
    expect(won.leader).toEqual({ name, key: encodeUtf8('l/5'), rev: 2, lease: 5n });
    // Campaigning with another value proclaims it, but the header has the campaign's revision.
    const again = await services.call(path('Campaign'), campaign, {
      name,
      lease: 5n,
      value: encodeUtf8('w'),
    });
    expect([again.leader?.rev, again.header?.revision]).toEqual([2, 2]);
    const { kv, header } = await services.call(path('Leader'), leader, { name });
    expect(kv).toMatchObject({
      createRevision: 2,
      modRevision: 3,
      version: 2,
      lease: 5n,
      value: encodeUtf8('w'),
    });
    expect(header?.revision).toBe(3);
    const stale = { ...won.leader!, rev: 99 };
    await expect(services.call(path('Proclaim'), proclaim, { leader: stale, value })).rejects.toThrow(
      '2 election: not leader',
    );
    await services.call(path('Resign'), resign, { leader: stale });
    expect(
      (await services.call(path('Proclaim'), proclaim, { leader: won.leader, value })).header?.revision,
    ).toBe(4);
    await services.call(path('Resign'), resign, { leader: won.leader });
    await expect(services.call(path('Leader'), leader, { name })).rejects.toThrow('2 election: no leader');
    for (const [method, types] of [
      ['Proclaim', proclaim],
      ['Resign', resign],
    ] as const) {
      await expect(services.call(path(method), types)).rejects.toThrow('2 "leader" field must be provided');
    }
  });

  test('makes a candidate wait for all earlier ones, and removes it when its client disconnects', async () => {
    const services = await servicesWith(3);
    await services.call(path('Campaign'), campaign, { name, lease: 1n, value });
    const second = services.begin(path('Campaign'), pb.CampaignRequest, { name, lease: 2n, value });
    await settled();
    const third = services.begin(path('Campaign'), pb.CampaignRequest, { name, lease: 3n, value });
    await settled();
    second.cancel();
    await settled();
    expect(services.member.store.leaseKeys(2n as LeaseId)).toEqual([]);
    expect(third.messages).toEqual([]);
    await revoke(services, 1);
    await settled();
    expect(third.decoded(pb.CampaignResponse)[0]?.leader).toMatchObject({ lease: 3n });
  });

  test('streams the current leader, each of its values, and the next leader from Observe', async () => {
    const services = await servicesWith(3);
    const seen = services.open(path('Observe'), pb.LeaderRequest, [{ name }]);
    await settled();
    const first = await services.call(path('Campaign'), campaign, { name, lease: 1n, value });
    await settled();
    await services.call(path('Proclaim'), proclaim, { leader: first.leader, value: encodeUtf8('w') });
    const next = services.begin(path('Campaign'), pb.CampaignRequest, { name, lease: 2n, value });
    await settled();
    await services.call(path('Resign'), resign, { leader: first.leader });
    await next.ended;
    await settled();
    const late = services.open(path('Observe'), pb.LeaderRequest, [{ name }]);
    await settled();
    const observed = (call: TestCall): (readonly [string, string])[] =>
      call.decoded(pb.LeaderResponse).map(({ kv }) => [decodeUtf8(kv!.key), decodeUtf8(kv!.value)]);
    expect(observed(seen)).toEqual([
      ['l/1', 'v'],
      ['l/1', 'w'],
      ['l/2', 'v'],
    ]);
    expect(observed(late)).toEqual([['l/2', 'v']]);
    seen.cancel();
    await revoke(services, 2);
    await services.call(path('Campaign'), campaign, { name, lease: 3n, value });
    await settled();
    expect(observed(seen)).toHaveLength(3);
    expect(observed(late)).toHaveLength(2);
  });
});
