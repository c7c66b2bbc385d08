import { assert, must } from '../base/assert.ts';
import { err, ok, type Result } from '../base/result.ts';
import type { Backend } from './backend.ts';
import { LeaseKeyTree } from './index/lease-key-tree.ts';
import { decodeLease, encodeLease, type Lease, leaseName, leasePrefix } from './lease-codec.ts';
import { LeaseMap } from './lease-map.ts';
import { type Budget, costs, type Sliced } from './slices.ts';
import { type Key, type LeaseId, type MvccError, noLease } from './types.ts';

export type { Lease };

/** The maximum TTL that etcd grants. */
export const leaseTtlSecondsMax = 9_000_000_000;

/**
 * The estimated memory of a lease, including its expiry on the leader, and of an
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
  readonly #leases = new LeaseMap<LeaseWithKeys>();
  readonly #keys = new LeaseKeyTree();
  #nextSerial = 0;
  #keyBytes = 0;

  /** Loads the leases from `backend`, which must not change meanwhile. The caller then attaches their keys. */
  static *load(backend: Backend, budget: Budget): Sliced<Lessor> {
    const lessor = new Lessor(backend);
    for (const [name, value] of backend.values(leasePrefix)) {
      lessor.#add(decodeLease(name, value));
      budget.spend(costs.lease);
      if (budget.isSpent) yield;
    }
    return lessor;
  }

  private constructor(backend: Backend) {
    this.#backend = backend;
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

  /** Iterates over the leases in no particular order. They may be granted and revoked meanwhile. */
  *leases(): Generator<Lease, void> {
    for (const lease of this.#leases.values()) yield withoutKeys(lease);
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
