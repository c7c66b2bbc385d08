import { assert, must } from '../base/assert.ts';
import { err, ok, type Result } from '../base/result.ts';
import type { Backend } from './backend.ts';
import { LeaseKeyTree } from './index/lease-key-tree.ts';
import { decodeLease, encodeLease, type Lease, leaseName, leasePrefix } from './lease-codec.ts';
import { LeaseTable } from './lease-table.ts';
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

/** The columns of a lease's row. The row's number identifies the lease in the tree of attached keys. */
const column = { ttlSeconds: 0, remainingTtlSeconds: 1, keyCount: 2 } as const;

/**
 * The replicated half of etcd's lessor: the leases, which are stored in the backend, and their attached keys.
 */
export class Lessor {
  readonly #backend: Backend;
  readonly #leases = new LeaseTable(Object.keys(column).length);
  readonly #keys = new LeaseKeyTree();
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
    for (const row of this.#leases.rows()) count += this.#leases.get(row, column.keyCount);
    return count;
  }

  has(id: LeaseId): boolean {
    return this.#leases.find(id) !== undefined;
  }

  get(id: LeaseId): Lease | undefined {
    const row = this.#leases.find(id);
    return row === undefined ? undefined : this.#leaseAt(row);
  }

  /** Reports whether `key` is attached to the lease. */
  holds(id: LeaseId, key: Key): boolean {
    const row = this.#leases.find(id);
    return row !== undefined && this.#keys.has(row, key);
  }

  grant(id: LeaseId, ttlSeconds: number): Result<Lease, MvccError> {
    assert(id !== noLease, 'lease ID must be chosen before the grant is proposed');
    if (ttlSeconds > leaseTtlSecondsMax) return err({ code: 'lease-ttl-too-large' });
    if (this.has(id)) return err({ code: 'lease-exists' });
    const lease = { id, ttlSeconds, remainingTtlSeconds: 0 };
    this.#add(lease);
    this.#save(lease);
    return ok(lease);
  }

  checkpoint(id: LeaseId, remainingTtlSeconds: number): void {
    const row = this.#leases.find(id);
    if (row === undefined) return;
    this.#leases.set(row, column.remainingTtlSeconds, remainingTtlSeconds);
    this.#save(this.#leaseAt(row));
  }

  /** Deletes a lease. Its keys must already have been deleted. */
  drop(id: LeaseId): void {
    const row = must(this.#leases.find(id));
    assert(this.#leases.get(row, column.keyCount) === 0, 'lease must have no keys when it is dropped');
    this.#leases.remove(row);
    this.#backend.setValue(leaseName(id), undefined);
  }

  attach(id: LeaseId, key: Key): void {
    const row = must(this.#leases.find(id), 'lease must exist before a key is attached');
    assert(this.#keys.add(row, key), 'key to attach must not be attached');
    this.#countKey(row, key, 1);
  }

  detach(id: LeaseId, key: Key): void {
    const row = must(this.#leases.find(id), 'lease must outlive its keys');
    assert(this.#keys.delete(row, key), 'key to detach must be attached');
    this.#countKey(row, key, -1);
  }

  /** Iterates over the leases in no particular order. They may be granted and revoked meanwhile. */
  *leases(): Generator<Lease, void> {
    for (const row of this.#leases.rows()) yield this.#leaseAt(row);
  }

  /** Returns at most `limit` of the lease's keys in order, none before `from`. Undefined if there is no such lease. */
  keys(id: LeaseId, from: Key = '', limit = Infinity): Key[] | undefined {
    const row = this.#leases.find(id);
    if (row === undefined) return undefined;
    return this.#keys.list(row, from, Math.min(limit, this.#leases.get(row, column.keyCount)));
  }

  #add({ id, ttlSeconds, remainingTtlSeconds }: Lease): void {
    const row = this.#leases.add(id);
    this.#leases.set(row, column.ttlSeconds, ttlSeconds);
    this.#leases.set(row, column.remainingTtlSeconds, remainingTtlSeconds);
  }

  #leaseAt(row: number): Lease {
    return {
      id: this.#leases.idOf(row),
      ttlSeconds: this.#leases.get(row, column.ttlSeconds),
      remainingTtlSeconds: this.#leases.get(row, column.remainingTtlSeconds),
    };
  }

  #countKey(row: number, key: Key, sign: 1 | -1): void {
    this.#leases.set(row, column.keyCount, this.#leases.get(row, column.keyCount) + sign);
    this.#keyBytes += sign * (attachedKeyOverheadBytes + key.length);
  }

  #save(lease: Lease): void {
    this.#backend.setValue(leaseName(lease.id), encodeLease(lease));
  }
}
