import { describe, expect, it } from 'vitest';

import { LeaseTracker } from '../../../src/etcd/member/lease-tracker.ts';
import type { LeaseCheckpoint } from '../../../src/etcd/member/request.ts';
import type { LeaseId } from '../../../src/mvcc/types.ts';
import { FakeClock } from '../../client/fake-platform.ts';

const id = 7n as LeaseId;

function setUp() {
  const clock = new FakeClock();
  const told: LeaseCheckpoint[] = [];
  const world = { failing: false };
  const keeper = new LeaseTracker({
    clock,
    confirmLeadership: async () => {},
    revoke: async () => {},
    checkpoint: async (checkpoints) => {
      if (world.failing) throw new Error('no quorum');
      told.push(...checkpoints);
    },
    supportsCheckpoints: () => true,
  });
  return { clock, told, keeper, world };
}

describe('a lease with a checkpoint', () => {
  it('has its checkpoint cleared once, before its renewal is acknowledged', async () => {
    const { told, keeper } = setUp();
    keeper.promote([{ id, ttlSeconds: 600, remainingTtlSeconds: 5 }], 0);
    expect(await keeper.renew(id)).toBe(600);
    expect(told).toEqual([{ id, remainingTtlSeconds: 0 }]);
    expect(await keeper.renew(id)).toBe(600);
    expect(told).toHaveLength(1);
    keeper.stop();
  });

  it('is not renewed if clearing the checkpoint fails, and the next renewal tries again', async () => {
    const { told, keeper, world } = setUp();
    keeper.promote([{ id, ttlSeconds: 600, remainingTtlSeconds: 5 }], 0);
    world.failing = true;
    await expect(keeper.renew(id)).rejects.toThrow('no quorum');
    expect(await keeper.remaining(id)).toBe(5);
    world.failing = false;
    expect(await keeper.renew(id)).toBe(600);
    expect(told).toHaveLength(1);
    keeper.stop();
  });

  it('results from a periodic checkpoint, which skips leases no longer than the interval', async () => {
    const { clock, told, keeper } = setUp();
    keeper.promote([], 0);
    keeper.granted(id, 600);
    keeper.granted(8n as LeaseId, 300);
    await clock.advance(300_000);
    expect(told).toEqual([{ id, remainingTtlSeconds: 300 }]);
    expect(await keeper.renew(id)).toBe(600);
    expect(told.slice(1)).toEqual([{ id, remainingTtlSeconds: 0 }]);
    keeper.stop();
  });
});

describe('expired leases', () => {
  function setUpExpiry(count: number, failure?: Error) {
    const clock = new FakeClock();
    const seen = { revoked: 0, attempts: 0, inFlight: 0, inFlightMax: 0, confirmations: 0 };
    const keeper = new LeaseTracker({
      clock,
      confirmLeadership: async () => void seen.confirmations++,
      async revoke(lease) {
        seen.attempts++;
        if (failure !== undefined) throw failure;
        seen.inFlightMax = Math.max(seen.inFlightMax, ++seen.inFlight);
        // A slow commit, on the fake clock.
        await clock.sleep(50);
        seen.inFlight--;
        seen.revoked++;
        keeper.revoked(lease);
      },
      checkpoint: async () => {},
      supportsCheckpoints: () => false,
    });
    const ids = Array.from({ length: count }, (_, i) => BigInt(i + 1) as LeaseId);
    return { clock, seen, keeper, ids };
  }

  it('are revoked by the thousand per second, in bounded batches that each confirm leadership', async () => {
    const { clock, seen, keeper, ids } = setUpExpiry(3000);
    keeper.promote([], 0);
    for (const lease of ids) keeper.granted(lease, 2);
    await clock.advance(1999);
    expect(seen.attempts).toBe(0);
    await clock.advance(1000);
    expect(seen).toMatchObject({ revoked: 3000, attempts: 3000, inFlightMax: 500, confirmations: 6 });
    keeper.stop();
  });

  it('are revoked at more than 1000 per second after a change of leader too', async () => {
    const { clock, seen, keeper, ids } = setUpExpiry(3000);
    keeper.promote(
      ids.map((lease) => ({ id: lease, ttlSeconds: 2, remainingTtlSeconds: 0 })),
      0,
    );
    await clock.advance(3900);
    expect(seen.revoked).toBe(3000);
    keeper.stop();
  });

  it('are retried once per check while revocations fail', async () => {
    const { clock, seen, keeper, ids } = setUpExpiry(600, new Error('too many requests'));
    keeper.promote([], 0);
    for (const lease of ids) keeper.granted(lease, 2);
    await clock.advance(2600);
    expect(seen.attempts).toBe(1000);
    keeper.stop();
  });
});
