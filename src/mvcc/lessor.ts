import { assert, must } from '../base/assert.ts';
import { Heap } from '../base/heap.ts';
import { err, ok, type Result } from '../base/result.ts';
import type { Backend } from './backend.ts';
import { LeaseKeyTree } from './index/lease-key-tree.ts';
import { decodeLease, encodeLease, type Lease, leaseName, leasePrefix } from './lease-codec.ts';
import { type Key, type LeaseId, type MvccError, noLease } from './types.ts';

export type { Lease };

/** The maximum TTL that etcd grants. */
export const leaseTtlSecondsMax = 9_000_000_000;

/** After a promotion, at most this many leases expire per second, so that revocations can keep up. */
export const expiriesPerSecondMax = 2000;

/**
 * The interval between checkpoints of a lease's remaining TTL (etcd's --lease-checkpoint-interval), and the
 * maximum number per log entry.
 */
const checkpointIntervalMillis = 5 * 60_000;
const checkpointsMax = 1000;

/**
 * The estimated memory of a lease, including its copy in the backend and its expiry on the leader, and of an
 * attached key apart from its bytes.
 */
const leaseBytes = 1024;
const attachedKeyOverheadBytes = 24;

interface LeaseWithKeys {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  remainingTtlSeconds: number;
  /** Identifies the lease in the tree of attached keys. It is local to this process. */
  readonly serial: number;
  keyCount: number;
}

/**
 * The replicated half of etcd's lessor: the leases, which are stored in the backend, and their attached keys.
 */
export class Lessor {
  readonly #backend: Backend;
  readonly #leases = new Map<LeaseId, LeaseWithKeys>();
  readonly #keys = new LeaseKeyTree();
  #nextSerial = 0;
  #keyBytes = 0;

  /** Loads the leases from `backend`. The caller then attaches their keys. */
  constructor(backend: Backend) {
    this.#backend = backend;
    for (const [name, value] of backend.values(leasePrefix)) this.#add(decodeLease(name, value));
  }

  /** The number of leases. */
  get size(): number {
    return this.#leases.size;
  }

  /** An estimate of the memory of the leases and their keys. */
  get memoryBytes(): number {
    return this.#leases.size * leaseBytes + this.#keyBytes;
  }

  /** The total number of keys attached to leases. */
  get keyCount(): number {
    let count = 0;
    for (const { keyCount } of this.#leases.values()) count += keyCount;
    return count;
  }

  has(id: LeaseId): boolean {
    return this.#leases.has(id);
  }

  get(id: LeaseId): Lease | undefined {
    const lease = this.#leases.get(id);
    return lease && withoutKeys(lease);
  }

  /** Reports whether `key` is attached to the lease. */
  holds(id: LeaseId, key: Key): boolean {
    const lease = this.#leases.get(id);
    return lease !== undefined && this.#keys.has(lease.serial, key);
  }

  grant(id: LeaseId, ttlSeconds: number): Result<Lease, MvccError> {
    assert(id !== noLease, 'lease ID must be chosen before the grant is proposed');
    if (ttlSeconds > leaseTtlSecondsMax) return err({ code: 'lease-ttl-too-large' });
    if (this.#leases.has(id)) return err({ code: 'lease-exists' });
    const lease = this.#add({ id, ttlSeconds, remainingTtlSeconds: 0 });
    this.#save(lease);
    return ok(withoutKeys(lease));
  }

  checkpoint(id: LeaseId, remainingTtlSeconds: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.remainingTtlSeconds = remainingTtlSeconds;
    this.#save(lease);
  }

  /** Deletes a lease. Its keys must already have been deleted. */
  drop(id: LeaseId): void {
    assert(must(this.#leases.get(id)).keyCount === 0, 'lease must have no keys when it is dropped');
    this.#leases.delete(id);
    this.#backend.setValue(leaseName(id), undefined);
  }

  attach(id: LeaseId, key: Key): void {
    const lease = must(this.#leases.get(id), 'lease must exist before a key is attached');
    assert(this.#keys.add(lease.serial, key), 'key to attach must not be attached');
    lease.keyCount++;
    this.#keyBytes += attachedKeyOverheadBytes + key.length;
  }

  detach(id: LeaseId, key: Key): void {
    const lease = must(this.#leases.get(id), 'lease must outlive its keys');
    assert(this.#keys.delete(lease.serial, key), 'key to detach must be attached');
    lease.keyCount--;
    this.#keyBytes -= attachedKeyOverheadBytes + key.length;
  }

  /** Returns all leases, ordered by ID. */
  leases(): Lease[] {
    return [...this.#leases.values()].map(withoutKeys).toSorted((a, b) => compareIds(a.id, b.id));
  }

  /** Returns at most `limit` of the lease's keys in order, none before `from`. Undefined if there is no such lease. */
  keys(id: LeaseId, from: Key = '', limit = Infinity): Key[] | undefined {
    const lease = this.#leases.get(id);
    return lease && this.#keys.list(lease.serial, from, Math.min(limit, lease.keyCount));
  }

  #add({ id, ttlSeconds, remainingTtlSeconds }: Lease): LeaseWithKeys {
    const lease = { id, ttlSeconds, remainingTtlSeconds, serial: this.#nextSerial++, keyCount: 0 };
    this.#leases.set(id, lease);
    return lease;
  }

  #save(lease: Lease): void {
    this.#backend.setValue(leaseName(lease.id), encodeLease(lease));
  }
}

function withoutKeys({ id, ttlSeconds, remainingTtlSeconds }: LeaseWithKeys): Lease {
  return { id, ttlSeconds, remainingTtlSeconds };
}

interface TrackedLease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  expiryMillis: number;
  /** The time of the next checkpoint. */
  checkpointMillis: number;
  /** Whether a checkpoint has recorded less than the full TTL. */
  shortened: boolean;
}

/**
 * A heap entry: when to check a lease next. It may be before the expiry, because a renewal does not update
 * the heap.
 */
interface ExpiryCheck {
  readonly atMillis: number;
  readonly lease: TrackedLease;
}

/**
 * The leader's half of etcd's lessor, which tracks when leases expire. Only the leader's clock matters, so a
 * follower's instance is empty: `promote` fills it and `demote` clears it. It revokes nothing itself. The
 * leader proposes a revocation for each lease that `expired` returns, and calls `revoked` once that is
 * applied.
 *
 * `nowMillis` must come from the same monotonic clock in all calls.
 */
export class LeaseExpiry {
  readonly #leases = new Map<LeaseId, TrackedLease>();
  #checks = new Heap<ExpiryCheck>(isEarlier);

  get size(): number {
    return this.#leases.size;
  }

  /**
   * Starts tracking `leases`. The time of their last renewal is unknown, so each gets its full TTL or its
   * checkpointed remainder, plus `extendMillis` (an election timeout). Expiries are spread out if too many
   * coincide.
   */
  promote(leases: Iterable<Lease>, nowMillis: number, extendMillis: number): void {
    this.demote();
    const tracked = [...leases]
      .map(({ id, ttlSeconds, remainingTtlSeconds }) => ({
        id,
        ttlSeconds,
        expiryMillis: nowMillis + extendMillis + (remainingTtlSeconds || ttlSeconds) * 1000,
        checkpointMillis: nowMillis + checkpointIntervalMillis,
        shortened: remainingTtlSeconds > 0,
      }))
      .toSorted((a, b) => a.expiryMillis - b.expiryMillis || compareIds(a.id, b.id));
    for (const [i, lease] of tracked.entries()) {
      const earlierLease = tracked[i - expiriesPerSecondMax];
      if (earlierLease !== undefined) {
        lease.expiryMillis = Math.max(lease.expiryMillis, earlierLease.expiryMillis + 1000);
      }
      this.#start(lease);
    }
  }

  /** Stops tracking all leases, after leadership is lost. */
  demote(): void {
    this.#leases.clear();
    this.#checks = new Heap(isEarlier);
  }

  granted(id: LeaseId, ttlSeconds: number, nowMillis: number): void {
    this.#start({
      id,
      ttlSeconds,
      expiryMillis: nowMillis + ttlSeconds * 1000,
      checkpointMillis: nowMillis + checkpointIntervalMillis,
      shortened: false,
    });
  }

  /**
   * Reports whether a renewal must first be replicated as a checkpoint of 0, and clears that flag. Without
   * it, the next leader would use an earlier, shorter checkpoint and expire the lease too soon.
   */
  takeShortened(id: LeaseId): boolean {
    const lease = this.#leases.get(id);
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
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.expiryMillis <= nowMillis) return undefined;
    lease.expiryMillis = Math.max(lease.expiryMillis, nowMillis + lease.ttlSeconds * 1000);
    return lease.ttlSeconds;
  }

  /**
   * Returns the remaining whole seconds of the leases that are due for a checkpoint, and marks them as
   * checkpointed. Only leases whose TTL exceeds the checkpoint interval become due.
   */
  checkpointsDue(
    nowMillis: number,
    early = false,
  ): { readonly id: LeaseId; readonly remainingTtlSeconds: number }[] {
    const due: { readonly id: LeaseId; readonly remainingTtlSeconds: number }[] = [];
    for (const lease of this.#leases.values()) {
      const isDue = lease.checkpointMillis <= nowMillis && lease.ttlSeconds * 1000 > checkpointIntervalMillis;
      if (!isDue && !early) continue;
      if (lease.expiryMillis <= nowMillis) continue;
      if (due.length >= checkpointsMax) break;
      lease.checkpointMillis = nowMillis + checkpointIntervalMillis;
      lease.shortened = true;
      due.push({
        id: lease.id,
        remainingTtlSeconds: Math.ceil((lease.expiryMillis - nowMillis) / 1000),
      });
    }
    return due;
  }

  revoked(id: LeaseId): void {
    this.#leases.delete(id);
    // Heap entries of revoked leases are removed lazily. Rebuild the heap when they outnumber the live ones.
    if (this.#checks.size <= 2 * this.#leases.size + 64) return;
    this.#checks = new Heap(isEarlier);
    for (const lease of this.#leases.values()) this.#checks.push({ atMillis: lease.expiryMillis, lease });
  }

  /**
   * Returns at most `max` expired leases, ordered by ID. Those that expired first are selected first. A lease
   * is returned again until it is `revoked`.
   */
  expired(nowMillis: number, max: number): LeaseId[] {
    const ids: LeaseId[] = [];
    const seen: TrackedLease[] = [];
    while (ids.length < max) {
      const check = this.#checks.peek();
      if (check === undefined || check.atMillis > nowMillis) break;
      this.#checks.pop();
      const lease = check.lease;
      if (this.#leases.get(lease.id) !== lease) continue;
      seen.push(lease);
      if (lease.expiryMillis <= nowMillis) ids.push(lease.id);
    }
    for (const lease of seen) this.#checks.push({ atMillis: lease.expiryMillis, lease });
    return ids.toSorted(compareIds);
  }

  /** Reports whether any lease has expired. */
  anyExpired(nowMillis: number): boolean {
    return this.expired(nowMillis, 1).length > 0;
  }

  /** Returns the remaining TTL, 0 if the lease has expired, or undefined if it is unknown. */
  remainingMillis(id: LeaseId, nowMillis: number): number | undefined {
    const lease = this.#leases.get(id);
    return lease && Math.max(0, lease.expiryMillis - nowMillis);
  }

  /**
   * Sorts leases by expiry, as etcd lists them. Untracked leases come last, so on a follower the order is
   * unchanged.
   */
  soonestFirst(leases: readonly Lease[]): readonly Lease[] {
    const expiryOf = ({ id }: Lease): number => this.#leases.get(id)?.expiryMillis ?? Number.MAX_VALUE;
    return leases.toSorted((a, b) => expiryOf(a) - expiryOf(b));
  }

  #start(lease: TrackedLease): void {
    this.#leases.set(lease.id, lease);
    this.#checks.push({ atMillis: lease.expiryMillis, lease });
  }
}

function isEarlier(a: ExpiryCheck, b: ExpiryCheck): boolean {
  return a.atMillis !== b.atMillis ? a.atMillis < b.atMillis : a.lease.id < b.lease.id;
}

function compareIds(a: LeaseId, b: LeaseId): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
