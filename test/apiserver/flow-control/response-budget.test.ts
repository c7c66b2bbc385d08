import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { userOf } from '../../../src/apiserver/authentication/user.ts';
import { stalledMillis } from '../../../src/apiserver/flow-control/response-account.ts';
import { ResponseBudget } from '../../../src/apiserver/flow-control/response-budget.ts';
import { testPlatform } from '../test-platform.ts';
import { propertyRuns } from '../../thorough.ts';

const megabytes = (count: number) => ({ byteLength: count * 1e6 });

/** A pool holds 40 MB and a tenant 10 MB. New reads may fill 30 and 7.5 MB of that. */
function setUp() {
  const platform = testPlatform();
  const budget = new ResponseBudget(platform, 40e6);
  const evicted: string[] = [];
  /** Returns the account, or undefined if the read is rejected. */
  const read = (name: string, item: { byteLength: number }, groups: string[] = []) => {
    const user = userOf(name, groups);
    const account = budget.open(user, { abort: () => evicted.push(name) }, () => {});
    account.hold(item);
    return budget.admit(user, account) ? account : account.close();
  };
  return { clock: platform.clock, budget, evicted, read };
}

it('admits a list of any size, the lists that share it, and smaller reads beside it', () => {
  const { read, evicted } = setUp();
  const list = megabytes(500);
  for (const name of ['a', 'a', 'b']) expect(read(name, list)).toBeDefined();
  expect(read('a', megabytes(5))).toBeDefined();
  expect(read('a', megabytes(5))).toBeUndefined();
  expect(evicted).toEqual([]);
});

it('counts the service accounts of a namespace as one tenant', () => {
  const { read } = setUp();
  const admitted = ['a:1', 'a:2', 'a:3', 'b:1'].filter((name) =>
    read(`system:serviceaccount:${name}`, megabytes(5)),
  );
  expect(admitted).toEqual(['a:1', 'a:2', 'b:1']);
});

it('replaces a stalled response, and one that is read slowly only after a minute', async () => {
  const { read, clock } = setUp();
  const [reading, stalled] = [read('a', megabytes(5)), read('a', megabytes(5))];
  await clock.advance(stalledMillis);
  reading.progressed();
  const next = read('a', megabytes(5));
  expect([reading, stalled, next].map(({ bytes }) => bytes > 0)).toEqual([true, false, true]);
  await clock.advance(60_000 - stalledMillis);
  for (const account of [reading, next]) account.progressed();
  expect(read('a', megabytes(5))).toBeDefined();
  expect([reading, next].map(({ bytes }) => bytes > 0)).toEqual([false, true]);
});

it('makes room in a full pool at the cost of the heaviest tenant, and never of a component', () => {
  const { read, evicted } = setUp();
  for (let i = 0; i < 25; i++) expect(read('node', megabytes(1), ['system:nodes'])).toBeDefined();
  for (const name of 'aaaaaabbbbbbccccccddddhhhhhhhh') expect(read(name, megabytes(1))).toBeDefined();
  expect(read('new', megabytes(1))).toBeDefined();
  expect(read('h', megabytes(1))).toBeUndefined();
  expect(evicted).toEqual(['h']);
});

it('stays within its limits however responses grow, and ends empty', async () => {
  const step = fc.record({ user: fc.nat(7), size: fc.nat(9), grows: fc.option(fc.nat(), { freq: 2 }) });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 40, maxLength: 60 }), async (steps) => {
      const { read, budget } = setUp();
      const accounts = [read('first', megabytes(0))];
      const largestOf = (some) => Math.max(0, ...[...some].map(({ bytes }) => bytes));
      for (const { user, size, grows } of steps) {
        if (grows === null) accounts.push(read(`u${user}`, megabytes(size)) ?? accounts[0]);
        else accounts[grows % accounts.length].hold(megabytes(size));
        await Promise.resolve();
        expect(budget.bytes - largestOf(accounts)).toBeLessThanOrEqual(40e6);
        const excesses = accounts.map(({ owner }) => owner.bytes - largestOf(owner.accounts));
        expect(Math.max(...excesses)).toBeLessThanOrEqual(10e6);
      }
      for (const account of accounts) account.close();
      expect(budget.bytes).toBe(0);
    }),
    { numRuns: propertyRuns(30) },
  );
});
