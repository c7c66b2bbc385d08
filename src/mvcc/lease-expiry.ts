import { defineLimit } from '../base/limits.ts';
import { DeadlineQueue } from './deadline-queue.ts';
import { compareLeaseIds, type Lease } from './lease-codec.ts';
import { type RankedLease, visitByRank } from './lease-list.ts';
import { LeaseTable } from './lease-table.ts';
import type { Budget, Sliced } from './slices.ts';
import type { LeaseId } from './types.ts';

/** After a promotion, at most this many leases expire per second, so that revocations can keep up. */
export const expiriesPerSecondMax = 2000;

/**
 * The interval between checkpoints of a lease's remaining TTL (etcd's --lease-checkpoint-interval), and the
 * maximum number per log entry.
 */
const checkpointIntervalMillis = defineLimit('mvcc.lease-checkpoint-millis', 5 * 60_000, [500, 5000]);
const checkpointsMax = defineLimit('mvcc.checkpoint-batch', 1000, [1, 4]);

/** The replicated leases, as a store has them. */
export interface LeaseSource {
  lease(id: LeaseId): Lease | undefined;
  /** Leases may be granted and revoked during the iteration. */
  eachLease(): Iterable<Lease>;
}

/** The columns of a tracked lease. `shortened` is 1 if a checkpoint has recorded less than the full TTL. */
const column = { ttlSeconds: 0, shortened: 1 } as const;
const expiryColumns = { millis: 2, position: 3 };
/** Only a lease whose TTL exceeds the checkpoint interval is in the queue of checkpoints. */
const checkpointColumns = { millis: 4, position: 5 };
const columnCount = 6;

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
  #leases = new LeaseTable(columnCount);
  #expiries = new DeadlineQueue(this.#leases, expiryColumns);
  #checkpoints = new DeadlineQueue(this.#leases, checkpointColumns);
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
    function* ranked(): Generator<RankedLease, void> {
      for (const lease of source.eachLease()) yield { id: lease.id, rank: inheritedExpiry(lease, takeover) };
    }
    /** The last `expiriesPerSecondMax` expiries, as a ring. */
    const recent: number[] = [];
    let count = 0;
    yield* visitByRank(ranked(), budget, (id) => {
      const lease = this.#leases.find(id) === undefined ? source.lease(id) : undefined;
      if (lease === undefined) return;
      const slot = count++ % expiriesPerSecondMax;
      recent[slot] = Math.max(inheritedExpiry(lease, takeover), (recent[slot] ?? -Infinity) + 1000);
      this.#start(lease, nowMillis, recent[slot]);
    });
    this.#takeover = undefined;
  }

  /** Stops tracking all leases, after leadership is lost. */
  demote(): void {
    this.#leases = new LeaseTable(columnCount);
    this.#expiries = new DeadlineQueue(this.#leases, expiryColumns);
    this.#checkpoints = new DeadlineQueue(this.#leases, checkpointColumns);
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
    const row = this.#find(id);
    if (row === undefined || this.#leases.get(row, column.shortened) === 0) return false;
    this.#leases.set(row, column.shortened, 0);
    return true;
  }

  /** Restores the flag that `takeShortened` cleared, because the checkpoint of 0 may have failed. */
  restoreShortened(id: LeaseId): void {
    const row = this.#leases.find(id);
    if (row !== undefined) this.#leases.set(row, column.shortened, 1);
  }

  /**
   * Resets the lease to its full TTL and returns that in seconds. Returns undefined if it is unknown or has
   * expired.
   */
  renew(id: LeaseId, nowMillis: number): number | undefined {
    const row = this.#find(id);
    if (row === undefined || this.#expiries.millisOf(row) <= nowMillis) return undefined;
    const ttlSeconds = this.#leases.get(row, column.ttlSeconds);
    this.#expiries.set(row, Math.max(this.#expiries.millisOf(row), nowMillis + ttlSeconds * 1000));
    return ttlSeconds;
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
      ? this.#expiries.due(Infinity, checkpointsMax.value)
      : this.#checkpoints.due(nowMillis, checkpointsMax.value);
    const due: { readonly id: LeaseId; readonly remainingTtlSeconds: number }[] = [];
    for (const row of candidates) {
      const leftMillis = this.#expiries.millisOf(row) - nowMillis;
      if (leftMillis <= 0) continue;
      this.#scheduleCheckpoint(row, nowMillis);
      this.#leases.set(row, column.shortened, 1);
      due.push({ id: this.#leases.idOf(row), remainingTtlSeconds: Math.ceil(leftMillis / 1000) });
    }
    return due;
  }

  revoked(id: LeaseId): void {
    const row = this.#leases.find(id);
    if (row === undefined) return;
    this.#expiries.remove(row);
    this.#checkpoints.remove(row);
    this.#leases.remove(row);
  }

  /**
   * Returns at most `max` expired leases, ordered by ID. Those that expired first are selected first. A lease
   * is returned again until it is `revoked`.
   */
  expired(nowMillis: number, max: number): LeaseId[] {
    return this.#expiries
      .due(nowMillis, max)
      .map((row) => this.#leases.idOf(row))
      .toSorted(compareLeaseIds);
  }

  /** Reports whether any lease has expired. */
  anyExpired(nowMillis: number): boolean {
    return this.expired(nowMillis, 1).length > 0;
  }

  /** Returns the remaining TTL, 0 if the lease has expired, or undefined if it is unknown. */
  remainingMillis(id: LeaseId, nowMillis: number): number | undefined {
    const row = this.#find(id);
    return row === undefined ? undefined : Math.max(0, this.#expiries.millisOf(row) - nowMillis);
  }

  /** Returns the time of a lease's expiry, or undefined if it is unknown. It does not start tracking the lease. */
  expiryMillis(id: LeaseId): number | undefined {
    const row = this.#leases.find(id);
    if (row !== undefined) return this.#expiries.millisOf(row);
    const lease = this.#takeover?.source.lease(id);
    return lease && inheritedExpiry(lease, this.#takeover!);
  }

  /** Returns the row of a lease, after tracking it if `promote` has not reached it yet. */
  #find(id: LeaseId): number | undefined {
    const row = this.#leases.find(id);
    const takeover = this.#takeover;
    if (row !== undefined || takeover === undefined) return row;
    const lease = takeover.source.lease(id);
    return lease && this.#start(lease, takeover.startMillis, inheritedExpiry(lease, takeover));
  }

  #start({ id, ttlSeconds, remainingTtlSeconds }: Lease, nowMillis: number, expiryMillis: number): number {
    const row = this.#leases.add(id);
    this.#leases.set(row, column.ttlSeconds, ttlSeconds);
    this.#leases.set(row, column.shortened, remainingTtlSeconds > 0 ? 1 : 0);
    this.#expiries.set(row, expiryMillis);
    this.#scheduleCheckpoint(row, nowMillis);
    return row;
  }

  #scheduleCheckpoint(row: number, nowMillis: number): void {
    if (this.#leases.get(row, column.ttlSeconds) * 1000 > checkpointIntervalMillis.value)
      this.#checkpoints.set(row, nowMillis + checkpointIntervalMillis.value);
  }
}

function inheritedExpiry({ ttlSeconds, remainingTtlSeconds }: Lease, takeover: Takeover): number {
  return takeover.startMillis + takeover.extendMillis + (remainingTtlSeconds || ttlSeconds) * 1000;
}
