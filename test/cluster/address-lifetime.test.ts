import { expect, it } from 'vitest';

import { AddressLifetime } from '../../src/cluster/virtual-ip/address-lifetime.ts';

/** Returns the lifetime that each assignment gets, after these intervals in seconds. */
function lifetimesAfter(intervals) {
  const lifetime = new AddressLifetime(5);
  let seconds = 0;
  return [0, ...intervals].map((interval) => lifetime.renew((seconds += interval) * 1000));
}

it('outlasts each delay of a host that becomes busy', () => {
  const intervals = [1, 1, 2, 1, 3, 1, 1, 7, 2, 18, 1];
  const lifetimes = lifetimesAfter(intervals);
  expect(intervals.filter((interval, i) => interval >= lifetimes[i])).toEqual([]);
  expect(lifetimes.at(-1)).toBe(30);
});

it('is short on a host that is on time, also two minutes after a delay', () => {
  const lifetimes = lifetimesAfter([1.2, 1, 9, ...Array(120).fill(1)]);
  expect([lifetimes[2], lifetimes[60], lifetimes.at(-1)]).toEqual([5, 30, 5]);
});

it('does not count the time without an address as a delay', () => {
  const lifetime = new AddressLifetime(5);
  lifetime.renew(0);
  lifetime.suspend();
  expect(lifetime.renew(40_000)).toBe(5);
});
