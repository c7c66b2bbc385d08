import { type Deadline, DeadlineQueue } from './deadline-queue.ts';
import { compareLeaseIds, type Lease } from './lease-codec.ts';
import { LeaseMap } from './lease-map.ts';
import { type Budget, costs, type Sliced } from './slices.ts';
import { SortTable } from './sort-table.ts';
import type { LeaseId } from './types.ts';

/** After a promotion, at most this many leases expire per second, so that revocations can keep up. */
export const expiriesPerSecondMax = 2000;

/**
 * The interval between checkpoints of a lease's remaining TTL (etcd's --lease-checkpoint-interval), and the
 * maximum number per log entry.
 */
const checkpointIntervalMillis = 5 * 60_000;
const checkpointsMax = 1000;

/** The replicated leases, as a store has them. */
export interface LeaseSource {
  lease(id: LeaseId): Lease | undefined;
  /** Leases may be granted and revoked during the iteration. */
  eachLease(): Iterable<Lease>;
}

/** A lease, whose deadline is its expiry. */
interface TrackedLease extends Deadline {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  /** The next checkpoint. Only a lease whose TTL exceeds the checkpoint interval has one. */
  readonly checkpoint: Deadline | undefined;
  /** Whether a checkpoint has recorded less than the full TTL. */
  shortened: boolean;
}

interface Takeover {
  readonly source: LeaseSource;
  readonly startMillis: number;
  readonly extendMillis: number;
}

/**
 * The leader's half of etcd's lessor, which tracks when leases expire. Only the leader's clock matters, so a
 * follower's instance is empty: `promote` fills it and `demote` clears it. It revokes nothing itself. The
 * leader proposes a revocation for each lease that `expired` returns, and calls `revoked` once that is
 * applied. Apart from `promote`, no operation visits all leases.
 *
 * `nowMillis` must come from the same monotonic clock in all calls.
 */
export class LeaseExpiry {
  #leases = new LeaseMap<TrackedLease>();
  #expiries = new DeadlineQueue<TrackedLease>();
  #checkpoints = new DeadlineQueue<Deadline>();
  /** Set until `promote` has reached every lease. */
  #takeover: Takeover | undefined;

  get size(): number {
    return this.#leases.size;
  }

  /**
   * Starts tracking the leases of `source`. The time of their last renewal is unknown, so each gets its full
   * TTL or its checkpointed remainder, plus `extendMillis` (an election timeout). Expiries are spread out if
   * too many coincide.
   *
   * All other methods work between the slices. A lease that is renewed or queried before its turn is tracked
   * from then on, and is not spread. After `demote`, the caller must not resume the operation.
   */
  *promote(source: LeaseSource, nowMillis: number, extendMillis: number, budget: Budget): Sliced<void> {
    this.demote();
    const takeover = (this.#takeover = { source, startMillis: nowMillis, extendMillis });
    const ids: LeaseId[] = [];
    const table = new SortTable(1);
    for (const lease of source.eachLease()) {
      table.add(0, 0, inheritedExpiry(lease, takeover));
      ids.push(lease.id);
      budget.spend(costs.lease);
      if (budget.isSpent) yield;
    }
    /** The last `expiriesPerSecondMax` expiries, as a ring. */
    const recent: number[] = [];
    let count = 0;
    for (const row of yield* table.sort(budget)) {
      if (budget.isSpent) yield;
      budget.spend(costs.lease);
      const id = ids[row]!;
      const lease = this.#leases.has(id) ? undefined : source.lease(id);
      if (lease === undefined) continue;
      const slot = count++ % expiriesPerSecondMax;
      recent[slot] = Math.max(inheritedExpiry(lease, takeover), (recent[slot] ?? -Infinity) + 1000);
      this.#start(lease, nowMillis, recent[slot]);
    }
    this.#takeover = undefined;
  }

  /** Stops tracking all leases, after leadership is lost. */
  demote(): void {
    this.#leases = new LeaseMap();
    this.#expiries = new DeadlineQueue();
    this.#checkpoints = new DeadlineQueue();
    this.#takeover = undefined;
  }

  granted(id: LeaseId, ttlSeconds: number, nowMillis: number): void {
    this.revoked(id);
    this.#start({ id, ttlSeconds, remainingTtlSeconds: 0 }, nowMillis, nowMillis + ttlSeconds * 1000);
  }

  /**
   * Reports whether a renewal must first be replicated as a checkpoint of 0, and clears that flag. Without
   * it, the next leader would use an earlier, shorter checkpoint and expire the lease too soon.
   */
  takeShortened(id: LeaseId): boolean {
    const lease = this.#find(id);
    if (lease === undefined || !lease.shortened) return false;
    lease.shortened = false;
    return true;
  }

  /** Restores the flag that `takeShortened` cleared, because the checkpoint of 0 may have failed. */
  restoreShortened(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease !== undefined) lease.shortened = true;
  }

  /**
   * Resets the lease to its full TTL and returns that in seconds. Returns undefined if it is unknown or has
   * expired.
   */
  renew(id: LeaseId, nowMillis: number): number | undefined {
    const lease = this.#find(id);
    if (lease === undefined || lease.atMillis <= nowMillis) return undefined;
    this.#expiries.move(lease, Math.max(lease.atMillis, nowMillis + lease.ttlSeconds * 1000));
    return lease.ttlSeconds;
  }

  /**
   * Returns the remaining whole seconds of the leases that are due for a checkpoint, and marks them as
   * checkpointed. Only leases whose TTL exceeds the checkpoint interval become due. Fault injection sets
   * `early`, which makes any lease due.
   */
  checkpointsDue(
    nowMillis: number,
    early = false,
  ): { readonly id: LeaseId; readonly remainingTtlSeconds: number }[] {
    const candidates = early
      ? this.#expiries.due(Infinity, checkpointsMax)
      : this.#checkpoints.due(nowMillis, checkpointsMax).map(({ id }) => this.#leases.get(id as LeaseId)!);
    const due: { readonly id: LeaseId; readonly remainingTtlSeconds: number }[] = [];
    for (const lease of candidates) {
      const { id, atMillis, checkpoint } = lease;
      if (atMillis <= nowMillis) continue;
      if (checkpoint !== undefined) this.#checkpoints.move(checkpoint, nowMillis + checkpointIntervalMillis);
      lease.shortened = true;
      due.push({ id, remainingTtlSeconds: Math.ceil((atMillis - nowMillis) / 1000) });
    }
    return due;
  }

  revoked(id: LeaseId): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.#leases.delete(id);
    this.#expiries.remove(lease);
    if (lease.checkpoint !== undefined) this.#checkpoints.remove(lease.checkpoint);
  }

  /**
   * Returns at most `max` expired leases, ordered by ID. Those that expired first are selected first. A lease
   * is returned again until it is `revoked`.
   */
  expired(nowMillis: number, max: number): LeaseId[] {
    return this.#expiries
      .due(nowMillis, max)
      .map(({ id }) => id)
      .toSorted(compareLeaseIds);
  }

  /** Reports whether any lease has expired. */
  anyExpired(nowMillis: number): boolean {
    return this.expired(nowMillis, 1).length > 0;
  }

  /** Returns the remaining TTL, 0 if the lease has expired, or undefined if it is unknown. */
  remainingMillis(id: LeaseId, nowMillis: number): number | undefined {
    const lease = this.#find(id);
    return lease && Math.max(0, lease.atMillis - nowMillis);
  }

  /** Returns the time of a lease's expiry, or undefined if it is unknown. It does not start tracking the lease. */
  expiryMillis(id: LeaseId): number | undefined {
    const tracked = this.#leases.get(id);
    if (tracked !== undefined || this.#takeover === undefined) return tracked?.atMillis;
    const lease = this.#takeover.source.lease(id);
    return lease && inheritedExpiry(lease, this.#takeover);
  }

  /** Returns a lease, after tracking it if `promote` has not reached it yet. */
  #find(id: LeaseId): TrackedLease | undefined {
    const tracked = this.#leases.get(id);
    const takeover = this.#takeover;
    if (tracked !== undefined || takeover === undefined) return tracked;
    const lease = takeover.source.lease(id);
    return lease && this.#start(lease, takeover.startMillis, inheritedExpiry(lease, takeover));
  }

  #start({ id, ttlSeconds, remainingTtlSeconds }: Lease, nowMillis: number, atMillis: number): TrackedLease {
    const checkpoint =
      ttlSeconds * 1000 > checkpointIntervalMillis
        ? { id, atMillis: nowMillis + checkpointIntervalMillis, position: -1 }
        : undefined;
    const lease = { id, atMillis, position: -1, ttlSeconds, checkpoint, shortened: remainingTtlSeconds > 0 };
    this.#leases.set(id, lease);
    this.#expiries.add(lease);
    if (checkpoint !== undefined) this.#checkpoints.add(checkpoint);
    return lease;
  }
}

function inheritedExpiry({ ttlSeconds, remainingTtlSeconds }: Lease, takeover: Takeover): number {
  return takeover.startMillis + takeover.extendMillis + (remainingTtlSeconds || ttlSeconds) * 1000;
}
