import { assert, must } from '../base/assert.ts';
import { defineLimit } from '../base/limits.ts';
import type { IncrementalHash } from './incremental-hash.ts';
import type { Change, KeyHistory } from './key-index.ts';
import { encodeRecord, encodeTombstone } from './key-value-codec.ts';
import type { Keyspace } from './keyspace.ts';
import { type KvFormat, prevKvsField } from './kv-format.ts';
import { leaseKeysPerBatch } from './lease-keys.ts';
import type { Lessor } from './lessor.ts';
import type { RangeIndex } from './range-index.ts';
import { type Budget, costs, type Sliced } from './slices.ts';
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type Key,
  type LeaseId,
  type MvccErrorCode,
  noLease,
  type PutRequest,
  type PutResponse,
} from './types.ts';
import type { StoreChange } from './watch-hub.ts';

/** Operation counts since the store was opened. Operations inside transactions are counted too. */
export interface StoreTotals {
  ranges: number;
  puts: number;
  /** The total size of the keys and values put. */
  putBytes: number;
  deletes: number;
  txns: number;
}

/** The changes of a larger revision are not kept in memory. Watchers read them from the backend. */
const keptChangesMax = defineLimit('mvcc.kept-changes', 2000, [1, 4]);

/**
 * Builds the next revision. Its changes go into the index and the backend at once, but reads use the current
 * revision, so they see none of them until `end`. That makes a write atomic even if it takes many slices.
 */
export class RevisionWriter {
  readonly #keyspace: Keyspace;
  readonly #lessor: Lessor;
  readonly #hash: IncrementalHash;
  readonly #totals: StoreTotals;
  #revision: number;
  /** The changes of the revision in progress, indexed by sub revision, up to `keptChangesMax`. */
  #changes: StoreChange[] = [];
  #changeCount = 0;
  #addedKeyCount = 0;

  constructor(
    keyspace: Keyspace,
    lessor: Lessor,
    hash: IncrementalHash,
    totals: StoreTotals,
    revision: number,
  ) {
    this.#keyspace = keyspace;
    this.#lessor = lessor;
    this.#hash = hash;
    this.#totals = totals;
    this.#revision = revision;
  }

  /** The last complete revision. */
  get revision(): number {
    return this.#revision;
  }

  /** The number of keys that the revision in progress has created, minus those that it has deleted. */
  get addedKeyCount(): number {
    return this.#addedKeyCount;
  }

  checkPutLease({ lease = noLease }: PutRequest): MvccErrorCode | undefined {
    return lease === noLease || this.#lessor.has(lease) ? undefined : 'lease-not-found';
  }

  /**
   * Checks that the key exists if the put needs it to. `deleted` has the earlier deletes of the same
   * transaction.
   */
  checkPutKey(request: PutRequest, deleted?: RangeIndex<void>): MvccErrorCode | undefined {
    if (request.ignoreValue !== true && request.ignoreLease !== true) return undefined;
    if (this.#keyspace.index.get(request.key)?.exists !== true) return 'key-not-found';
    // etcd checks only the state before the transaction, applies half of it, and then crashes on every
    // member.
    return deleted?.contains(request.key) === true ? 'key-not-found' : undefined;
  }

  /** Applies a validated put. */
  put(request: PutRequest, budget: Budget): PutResponse {
    const { index } = this.#keyspace;
    const history = index.open(request.key);
    const previous =
      history.exists && (request.prevKv === true || request.ignoreValue === true)
        ? this.#keyspace.kv(history, history.length - 1)
        : undefined;
    const at = this.#nextChange();
    const createRevision = history.exists ? history.createRevision : at.main;
    const version = history.version + 1;
    const lease = request.ignoreLease === true ? history.lease : (request.lease ?? noLease);
    const value = request.ignoreValue === true ? must(previous).value : request.value;
    const record = encodeRecord(request.key, createRevision, at.main, version, value, lease);
    budget.spend(costs.change + (record.length + (previous?.value.length ?? 0)) * costs.byte);
    this.#totals.puts++;
    this.#totals.putBytes += request.key.length + value.length;
    if (version === 1) this.#addedKeyCount++;
    const detached = history.lease;
    index.put(history, at, createRevision, version, lease);
    this.#append(history, request.key, at, record, false);
    if (detached !== lease) {
      if (detached !== noLease) this.#lessor.detach(detached, request.key);
      if (lease !== noLease) this.#lessor.attach(lease, request.key);
    }
    return request.prevKv === true && previous !== undefined ? { prevKv: previous } : {};
  }

  /** Applies a validated delete, in key order. */
  *deleteRange<List>(
    request: DeleteRangeRequest,
    format: KvFormat<List>,
    budget: Budget,
  ): Sliced<DeleteRangeResponse<List>> {
    const keyspace = this.#keyspace;
    this.#totals.deletes++;
    const prevKvs = format.collect(prevKvsField);
    const readsPrevKvs = request.prevKv === true && format.isWanted;
    let deleted = 0;
    for (let from: Key | undefined = request.key; ;) {
      const found: KeyHistory[] = [];
      from = keyspace.scanSlice(request, from, this.#revision + 1, budget, (history, at) => {
        found.push(history);
        budget.spend(deleteCost(history));
        if (readsPrevKvs) prevKvs.add(keyspace.read(history, at, budget), history.mainAt(at));
      });
      for (const history of found) this.#delete(history);
      deleted += found.length;
      if (from === undefined) return { deleted, prevKvs: prevKvs.finish() };
      yield;
    }
  }

  /** Deletes the keys of a lease that exists, in key order, and then the lease. */
  *revoke(id: LeaseId, budget: Budget): Sliced<void> {
    for (;;) {
      const keys = must(this.#lessor.keys(id, '', leaseKeysPerBatch.value));
      if (keys.length === 0) break;
      for (const key of keys) {
        if (budget.isSpent) yield;
        const history = must(this.#keyspace.index.get(key));
        budget.spend(costs.key + deleteCost(history));
        // etcd counts a separate delete for each key.
        this.#totals.deletes++;
        this.#delete(history);
      }
    }
    this.#lessor.drop(id);
  }

  /**
   * Ends the revision in progress, which makes it visible. Returns its changes, or `stored` if there are too
   * many to keep. Without changes, it returns undefined and consumes no revision.
   */
  end(): readonly StoreChange[] | 'stored' | undefined {
    if (this.#changeCount === 0) return undefined;
    const changes = this.#changeCount > keptChangesMax.value ? 'stored' : this.#changes;
    this.#changes = [];
    this.#changeCount = 0;
    this.#addedKeyCount = 0;
    this.#revision++;
    return changes;
  }

  #delete(history: KeyHistory): void {
    const { key, lease } = history;
    assert(history.exists, 'deleted key must exist');
    if (lease !== noLease) this.#lessor.detach(lease, key);
    const at = this.#nextChange();
    this.#keyspace.index.delete(history, at);
    this.#addedKeyCount--;
    this.#append(history, key, at, encodeTombstone(key), true);
  }

  #nextChange(): Change {
    return { main: this.#revision + 1, sub: this.#changeCount };
  }

  #append(history: KeyHistory, key: Key, at: Change, record: Uint8Array, tombstone: boolean): void {
    if (++this.#changeCount <= keptChangesMax.value)
      this.#changes.push({ key, main: at.main, record, tombstone });
    this.#keyspace.append(history, at, record);
    this.#hash.changed(history, tombstone ? undefined : record);
  }
}

function deleteCost(history: KeyHistory): number {
  // A key is a string, which is copied more slowly than bytes.
  return costs.change + 4 * history.key.length * costs.byte;
}
