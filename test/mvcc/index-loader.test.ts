import { expect, it } from 'vitest';

import { emptyBytes } from '../../src/base/bytes.ts';
import { loadIndex } from '../../src/mvcc/index-loader.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { Budget } from '../../src/mvcc/slices.ts';
import { Store } from '../../src/mvcc/store.ts';
import { type LeaseId, noLease } from '../../src/mvcc/types.ts';

it.each([1, 100])('loads keys and leases in slices of %i units, also within one revision', (units) => {
  const backend = new MemoryBackend();
  const original = new Store(backend);
  const lease = -5n as LeaseId;
  original.leaseGrant(lease, 60);
  for (let i = 0; i < 1000; i++)
    original.put({ key: `k${(i * 7) % 900}`, value: emptyBytes, lease: i % 3 === 0 ? lease : noLease });
  original.deleteRange({ key: 'k1', rangeEnd: 'k6' });

  const budget = new Budget(units);
  const loading = loadIndex(backend, budget);
  let slices = 1;
  let step = loading.next();
  for (; step.done !== true; step = loading.next()) {
    expect(budget.left).toBeGreaterThan(-3);
    budget.refill(units);
    slices++;
  }
  expect(slices).toBeGreaterThanOrEqual(backend.recordCount / units);

  const store = new Store(backend, { loaded: step.value });
  store.checkInvariants();
  expect(store.hash()).toEqual(original.hash());
  expect(store.leaseKeys(lease)).toEqual(original.leaseKeys(lease));
  expect(store.memoryBytes).toBe(original.memoryBytes);
});
