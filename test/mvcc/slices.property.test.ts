import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { concatBytes, encodeUtf8 } from '../../src/base/bytes.ts';
import { decodedKvs, EncodedKvs } from '../../src/mvcc/kv-format.ts';
import { Budget, type Sliced } from '../../src/mvcc/slices.ts';
import { Store } from '../../src/mvcc/store.ts';
import type { LeaseId, RangeRequest, TxnRequest } from '../../src/mvcc/types.ts';
import { propertyRuns } from '../thorough.ts';

/** Runs requests in slices of random sizes, with other work in between, and compares with one slice. */

const keyCount = 150;
const leaseId = 1n as LeaseId;
const everything = { key: '\0', rangeEnd: '\0' };
const keyOf = (i: number): string => `k${String(i).padStart(3, '0')}`;

function filled(): Store {
  const store = new Store();
  store.leaseGrant(leaseId, 60);
  for (let i = 0; i < keyCount + 50; i++) {
    const lease = (i % 3 === 0 ? leaseId : 0n) as LeaseId;
    store.put({
      key: keyOf((i * 37) % keyCount),
      value: encodeUtf8('ab'.repeat(i % 4) + 'c'.repeat(i % 2)),
      lease,
    });
  }
  return store;
}

const units = fc.constantFrom(1, 3, 20, 100);
const keyRange = fc.oneof(
  fc.constant(everything),
  fc
    .tuple(fc.nat(keyCount), fc.nat(80))
    .map(([from, span]) => ({ key: keyOf(from), rangeEnd: keyOf(from + span) })),
);
const range = fc
  .tuple(
    keyRange,
    fc.record(
      {
        limit: fc.constantFrom(1, 7, 100),
        revision: fc.integer({ min: 100, max: 201 }),
        keysOnly: fc.boolean(),
        countOnly: fc.constantFrom(false, false, true),
        minModRevision: fc.constantFrom(0, 120),
        maxCreateRevision: fc.constantFrom(0, 90),
        sort: fc.record({
          target: fc.constantFrom('key', 'version', 'create', 'mod', 'value'),
          order: fc.constantFrom('none', 'ascend', 'descend'),
        }),
      },
      { requiredKeys: [] },
    ),
  )
  .map(([keys, options]) => ({ ...keys, ...options }) as RangeRequest);
const compares = fc.array(
  fc
    .tuple(keyRange, fc.nat(3))
    .map(([keys, version]) => ({ ...keys, target: 'version', result: 'less', version })),
  { maxLength: 1 },
);
const readOp = range.map((request) => ({ type: 'range', request }));
const deleteOp = keyRange.map((keys) => ({ type: 'delete-range', request: { ...keys, prevKv: true } }));
const txnOf = (op: fc.Arbitrary<unknown>): fc.Arbitrary<TxnRequest> =>
  fc.record({
    compare: compares,
    success: fc.array(op, { maxLength: 3 }),
    failure: fc.array(op, { maxLength: 3 }),
  }) as fc.Arbitrary<TxnRequest>;

function runInSlices<T>(
  size: number,
  start: (budget: Budget) => Sliced<T>,
  between: (slice: number) => void,
): T {
  const budget = new Budget(size);
  const operation = start(budget);
  for (let slice = 0; ; slice++) {
    const step = operation.next();
    if (step.done === true) return step.value;
    between(slice);
    budget.refill(size);
  }
}

/** Overwrites and deletes keys after a few slices, and then compacts all history. */
function disturb(store: Store): (slice: number) => void {
  return (slice) => {
    if (slice !== 2) return;
    for (let i = 0; i < keyCount; i += 4) store.put({ key: keyOf(i), value: encodeUtf8('new') });
    store.deleteRange({ key: keyOf(100), rangeEnd: keyOf(130) });
    store.compact(store.revision);
    for (let i = 0; i < 3; i++) store.scrub(1000);
  };
}

function expectScrubEnds(store: Store): void {
  expect([1, 2, 3].map(() => store.scrub(1000)).at(-1)).toBe(false);
  store.checkInvariants();
}

it('a sliced read returns the state at its start, despite writes and a compaction', async () => {
  await fc.assert(
    fc.property(units, range, txnOf(readOp), (size, request, txn) => {
      const [store, other] = [filled(), filled()];
      const expected = store.rangeRuns(request);
      const found = runInSlices(
        size,
        (budget) => store.rangeInSlices(request, new EncodedKvs(), budget),
        disturb(store),
      );
      if (!expected.ok || !found.ok) throw new Error('range failed');
      expect(found.value).toMatchObject({ count: expected.value.count, more: expected.value.more });
      expect(Buffer.compare(concatBytes(found.value.kvs.runs), concatBytes(expected.value.runs))).toBe(0);
      expectScrubEnds(store);
      const whole = other.txn(txn);
      expect(
        runInSlices(size, (budget) => other.txnInSlices(txn, decodedKvs, budget), disturb(other)),
      ).toEqual(whole);
    }),
    { numRuns: propertyRuns(100) },
  );
});

it.each([1, 20])('the keys of a lease and HashKV are those at the start, in slices of %i', (size) => {
  const [store, hashed] = [filled(), filled()];
  const expected = store.leaseKeys(leaseId);
  const keys: string[] = [];
  runInSlices(
    size,
    (budget) => store.visitLeaseKeys(leaseId, budget, (key) => void keys.push(key)),
    disturb(store),
  );
  expect(keys).toEqual(expected);

  hashed.compact(180);
  const hashOf = (recordsMax: number): number => {
    const started = hashed.hashKv();
    if (!started.ok) throw new Error(started.error.code);
    for (let slice = 0; started.value.step(recordsMax); slice++) disturb(hashed)(slice);
    started.value.close();
    return started.value.hash;
  };
  const whole = hashOf(Infinity);
  expect(hashOf(size)).toBe(whole);
  expectScrubEnds(hashed);
});

it('a sliced write has the result of an unsliced one, and nothing sees a part of it', async () => {
  await fc.assert(
    fc.property(units, txnOf(fc.oneof(readOp, deleteOp)), (size, txn) => {
      const [store, whole] = [filled(), filled()];
      const events: number[] = [];
      store.watch(everything, { events: (batch) => void events.push(batch.length), compacted: () => {} });
      const observe = (one: Store): string =>
        JSON.stringify(
          [one.revision, one.keyCount, one.hash(), one.range({ ...everything, limit: 3 })],
          (_, value) => (typeof value === 'bigint' ? String(value) : (value as unknown)),
        );
      const expectUnchanged = (): ((slice: number) => void) => {
        const before = [observe(store), events.length];
        return (slice) => {
          if (slice % 16 === 0) expect([observe(store), events.length]).toEqual(before);
        };
      };
      const result = runInSlices(
        size,
        (budget) => store.txnInSlices(txn, decodedKvs, budget),
        expectUnchanged(),
      );
      expect(result).toEqual(whole.txn(txn));
      runInSlices(size, (budget) => store.leaseRevokeInSlices(leaseId, budget), expectUnchanged());
      whole.leaseRevoke(leaseId);
      expect(observe(store)).toBe(observe(whole));
      expect(events.reduce((sum, count) => sum + count, 0)).toBe(keyCount - store.keyCount);
      expect(events).toHaveLength(store.revision - 201);
      store.checkInvariants();
    }),
    { numRuns: propertyRuns(60) },
  );
});
