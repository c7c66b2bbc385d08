import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import type { Lease } from '../../src/mvcc/lease-codec.ts';
import { expiriesPerSecondMax, LeaseExpiry } from '../../src/mvcc/lease-expiry.ts';
import { Budget, finish, unlimited } from '../../src/mvcc/slices.ts';
import type { LeaseId } from '../../src/mvcc/types.ts';
import { propertyRuns } from '../thorough.ts';
import { leaseSource } from './lease-source.ts';

const id = (n: number): LeaseId => BigInt(n) as LeaseId;

function promote(expiry: LeaseExpiry, leases: Lease[], nowMillis: number, extendMillis: number): void {
  finish(expiry.promote(leaseSource(leases), nowMillis, extendMillis, unlimited));
}

describe('LeaseExpiry', () => {
  it('keeps reporting an expired lease until it is revoked', () => {
    const expiry = new LeaseExpiry();
    expiry.granted(id(1), 5, 1000);
    expect(expiry.expired(5999, 10)).toEqual([]);
    expect(expiry.remainingMillis(id(1), 5999)).toBe(1);
    expect(expiry.expired(6000, 10)).toEqual([1n]);
    expect(expiry.expired(6000, 10)).toEqual([1n]);
    expect(expiry.remainingMillis(id(1), 7000)).toBe(0);
    expiry.revoked(id(1));
    expect(expiry.expired(9000, 10)).toEqual([]);
    expect(expiry.remainingMillis(id(1), 9000)).toBeUndefined();
  });

  it('renews a live lease, but not an expired or unknown one', () => {
    const expiry = new LeaseExpiry();
    expiry.granted(id(1), 5, 0);
    expect(expiry.renew(id(1), 4000)).toBe(5);
    expect(expiry.expired(8999, 10)).toEqual([]);
    expect(expiry.renew(id(1), 9000)).toBeUndefined();
    expect(expiry.expired(9000, 10)).toEqual([1n]);
    expect(expiry.renew(id(2), 0)).toBeUndefined();
  });

  it('returns the first to expire if there are too many, sorted by ID', () => {
    const expiry = new LeaseExpiry();
    expiry.granted(id(9), 1, 0);
    expiry.granted(id(3), 2, 0);
    expiry.granted(id(1), 3, 0);
    expect(expiry.expired(10_000, 2)).toEqual([3n, 9n]);
    expect(expiry.expired(10_000, 0)).toEqual([]);
  });

  it('gives every lease its full TTL plus the extension on promotion, and clears them on demotion', () => {
    const expiry = new LeaseExpiry();
    expiry.granted(id(7), 1, 0);
    promote(expiry, [{ id: id(1), ttlSeconds: 10, remainingTtlSeconds: 0 }], 50_000, 1500);
    expect(expiry.size).toBe(1);
    expect(expiry.remainingMillis(id(1), 50_000)).toBe(11_500);
    expect(expiry.expired(61_499, 10)).toEqual([]);
    expect(expiry.expired(61_500, 10)).toEqual([1n]);
    expiry.demote();
    expect(expiry.expired(1e9, 10)).toEqual([]);
    expect(expiry.renew(id(1), 50_000)).toBeUndefined();
  });

  it('gives a lease its checkpointed TTL on promotion', () => {
    const expiry = new LeaseExpiry();
    promote(expiry, [{ id: id(1), ttlSeconds: 1000, remainingTtlSeconds: 7 }], 0, 0);
    expect(expiry.remainingMillis(id(1), 0)).toBe(7000);
    expect(expiry.renew(id(1), 1000)).toBe(1000);
    expect(expiry.remainingMillis(id(1), 1000)).toBe(1_000_000);
  });

  it('checkpoints leases longer than five minutes at that interval, a thousand at a time', () => {
    const expiry = new LeaseExpiry();
    for (let i = 1; i <= 1500; i++) expiry.granted(id(i), 600, 0);
    expiry.granted(id(2000), 300, 0);
    expect(expiry.checkpointsDue(299_999)).toEqual([]);
    const first = expiry.checkpointsDue(300_000);
    expect(first).toHaveLength(1000);
    expect(first[0]).toEqual({ id: 1n, remainingTtlSeconds: 300 });
    expect(expiry.checkpointsDue(300_000)).toHaveLength(500);
    expect(expiry.checkpointsDue(300_000)).toEqual([]);
    expect(expiry.checkpointsDue(600_000)).toEqual([]);
    expiry.renew(id(3), 599_000);
    expect(expiry.checkpointsDue(600_000)).toEqual([{ id: 3n, remainingTtlSeconds: 599 }]);
  });

  it('reports once per checkpoint that a renewal must clear it', () => {
    const expiry = new LeaseExpiry();
    expiry.granted(id(1), 600, 0);
    expect(expiry.takeShortened(id(1))).toBe(false);
    expiry.checkpointsDue(300_000);
    expect(expiry.takeShortened(id(1))).toBe(true);
    expect(expiry.takeShortened(id(1))).toBe(false);
    expiry.restoreShortened(id(1));
    expect(expiry.takeShortened(id(1))).toBe(true);
    promote(expiry, [{ id: id(2), ttlSeconds: 600, remainingTtlSeconds: 5 }], 0, 0);
    expect(expiry.takeShortened(id(2))).toBe(true);
    expect(expiry.takeShortened(id(1))).toBe(false);
  });

  it('spreads out the expiries of many leases on promotion', () => {
    const expiry = new LeaseExpiry();
    const leases = Array.from({ length: 3 * expiriesPerSecondMax }, (_, i) => ({
      id: id(i + 1),
      ttlSeconds: 10,
      remainingTtlSeconds: 0,
    }));
    promote(expiry, leases, 0, 0);
    expect(expiry.expired(10_000, 1e6)).toHaveLength(expiriesPerSecondMax);
    expect(expiry.expired(11_000, 1e6)).toHaveLength(2 * expiriesPerSecondMax);
    expect(expiry.expired(12_000, 1e6)).toHaveLength(3 * expiriesPerSecondMax);
  });

  it('gives the same expiries whatever the size of the slices of a promotion', () => {
    const leases = Array.from({ length: 3 * expiriesPerSecondMax }, (_, i) => ({
      id: id(i + 1),
      ttlSeconds: 10 - (i % 2),
      remainingTtlSeconds: 0,
    }));
    const [whole, sliced] = [new LeaseExpiry(), new LeaseExpiry()];
    promote(whole, leases, 0, 0);
    const budget = new Budget(7);
    for (const _ of sliced.promote(leaseSource(leases), 0, 0, budget)) budget.refill(7);
    const expiries = (expiry: LeaseExpiry) => leases.map((lease) => expiry.expiryMillis(lease.id));
    expect(expiries(sliced)).toEqual(expiries(whole));
    expect(new Set(expiries(whole).filter((_, i) => i % 2 === 1))).toEqual(new Set([9000, 10_000]));
  });

  it.each([1, 4, 7])('renews, grants and revokes after slice %i of a promotion', (slices) => {
    const source = leaseSource(
      [1, 2, 3, 4].map((n) => ({ id: id(n), ttlSeconds: 10, remainingTtlSeconds: n })),
    );
    const expiry = new LeaseExpiry();
    const budget = new Budget(1);
    const promotion = expiry.promote(source, 0, 1000, budget);
    for (let i = 0; i < slices; i++) {
      expect(promotion.next().done).toBe(false);
      budget.refill(1);
    }
    expect([expiry.takeShortened(id(4)), expiry.renew(id(4), 500)]).toEqual([true, 10]);
    for (const n of [1, 3]) {
      source.byId.delete(id(n));
      expiry.revoked(id(n));
    }
    source.byId.set(id(3), { id: id(3), ttlSeconds: 60, remainingTtlSeconds: 0 });
    expiry.granted(id(3), 60, 500);
    for (const _ of promotion) budget.refill(1);
    expect([1, 2, 3, 4].map((n) => expiry.expiryMillis(id(n)))).toEqual([undefined, 3000, 60_500, 10_500]);
    expect(expiry.expired(1e6, 10)).toEqual([2n, 3n, 4n]);
  });

  it('starts afresh when an ID is granted again', () => {
    const expiry = new LeaseExpiry();
    expiry.granted(id(1), 1, 0);
    expiry.revoked(id(1));
    expiry.granted(id(1), 10, 500);
    expect(expiry.expired(5000, 10)).toEqual([]);
    expect(expiry.expired(10_500, 10)).toEqual([1n]);
  });

  it('expires exactly the leases that a model of deadlines does', async () => {
    const step = fc.record({
      what: fc.constantFrom('grant', 'renew', 'revoke', 'expired'),
      lease: fc.integer({ min: 1, max: 20 }),
      ttlSeconds: fc.integer({ min: 1, max: 8 }),
      wait: fc.integer({ min: 0, max: 3000 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
        const expiry = new LeaseExpiry();
        const deadlines = new Map<number, { ttlSeconds: number; at: number }>();
        let now = 0;
        for (const { what, lease, ttlSeconds, wait } of steps) {
          now += wait;
          const held = deadlines.get(lease);
          if (what === 'grant' && held === undefined) {
            expiry.granted(id(lease), ttlSeconds, now);
            deadlines.set(lease, { ttlSeconds, at: now + ttlSeconds * 1000 });
          } else if (what === 'renew') {
            const alive = held !== undefined && held.at > now;
            expect(expiry.renew(id(lease), now)).toBe(alive ? held.ttlSeconds : undefined);
            if (alive) held.at = now + held.ttlSeconds * 1000;
          } else if (what === 'revoke') {
            expiry.revoked(id(lease));
            deadlines.delete(lease);
          }
          const over = [...deadlines].filter(([, { at }]) => at <= now).map(([n]) => BigInt(n));
          expect(expiry.expired(now, 100)).toEqual(over.toSorted((a, b) => Number(a - b)));
        }
      }),
      { numRuns: propertyRuns(100) },
    );
  });
});
