import type { BackendReader } from './backend.ts';
import { decodeLeaseId, leasePrefix } from './lease-codec.ts';
import { type Budget, costs, type Sliced } from './slices.ts';
import { SortTable } from './sort-table.ts';
import type { LeaseId } from './types.ts';

/** Returns the time at which a lease expires, or undefined if this member does not track it. */
export type ExpiryOf = (id: LeaseId) => number | undefined;

/** Later than any expiry, and small enough that adding to it is exact. */
const untrackedRank = 2 ** 52;

/**
 * Visits the leases of a view by expiry, as etcd lists them. Those without an expiry, which on a follower are
 * all, come last and are ordered by unsigned ID.
 */
export function* visitLeases(
  view: BackendReader,
  expiryOf: ExpiryOf,
  budget: Budget,
  visit: (id: LeaseId) => void,
): Sliced<void> {
  function* ranked(): Generator<RankedLease, void> {
    for (const [name] of view.values(leasePrefix)) {
      const id = decodeLeaseId(name);
      // Names of equal length are in the order of their IDs, and the sort is stable.
      yield { id, rank: expiryOf(id) ?? untrackedRank + name.length };
    }
  }
  yield* visitByRank(ranked(), budget, visit);
}

export interface RankedLease {
  readonly id: LeaseId;
  readonly rank: number;
}

/** Reads all of `leases`, and then visits them by ascending rank. Ties keep their order. */
export function* visitByRank(
  leases: Iterable<RankedLease>,
  budget: Budget,
  visit: (id: LeaseId) => void,
): Sliced<void> {
  const table = new SortTable(1);
  for (const { id, rank } of leases) {
    table.add(Number(id >> 32n), Number(id & 0xffff_ffffn), rank);
    budget.spend(costs.lease);
    if (budget.isSpent) yield;
  }
  for (const row of yield* table.sort(budget)) {
    if (budget.isSpent) yield;
    budget.spend(costs.lease);
    visit(((BigInt(table.mainOf(row)) << 32n) + BigInt(table.subOf(row))) as LeaseId);
  }
}
