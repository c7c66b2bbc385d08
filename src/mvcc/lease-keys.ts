import { defineLimit } from '../base/limits.ts';
import type { Keyspace } from './keyspace.ts';
import type { Lessor } from './lessor.ts';
import { type Budget, costs, type Sliced } from './slices.ts';
import type { Key, LeaseId } from './types.ts';

/** The number of a lease's keys that are looked up at a time. */
export const leaseKeysPerBatch = defineLimit('mvcc.lease-key-batch', 256, [1, 4]);

/** Visits the keys that are attached to a lease at revision `main`, in order. */
export function* visitLeaseKeys(
  keyspace: Keyspace,
  lessor: Lessor,
  id: LeaseId,
  main: number,
  budget: Budget,
  visit: (key: Key) => void,
): Sliced<void> {
  const charge = (key: Key): void => {
    budget.spend(1 + 4 * key.length * costs.byte);
    visit(key);
  };
  let from: Key = '';
  while (keyspace.isNewest(main)) {
    const limit = Math.max(1, Math.min(leaseKeysPerBatch.value, Math.ceil(budget.left)));
    const keys = lessor.keys(id, from, limit) ?? [];
    for (const key of keys) charge(key);
    if (keys.length < limit) return;
    from = `${keys.at(-1)!}\0`;
    if (budget.isSpent) yield;
  }
  // The lessor has no history. After a write, only the index shows which keys the lease had.
  yield* keyspace.scan({ key: from, rangeEnd: '\0' }, main, budget, (history, at) => {
    if (keyspace.fields(history, at, budget).lease === id) charge(history.key);
  });
}
