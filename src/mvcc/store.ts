import { assert } from '../base/assert.ts';
import { defineLimit } from '../base/limits.ts';
import { err, ok, type Result } from '../base/result.ts';
import type { Backend, BackendView } from './backend.ts';
import { Compaction } from './compaction.ts';
import { HashKvRun, type KvHash } from './hash-kv.ts';
import { IncrementalHash } from './incremental-hash.ts';
import { type LoadedIndex, loadIndex } from './index-loader.ts';
import type { KeyIndex } from './key-index.ts';
import { isSingleKey, unboundedEnd } from './key-range.ts';
import { Keyspace } from './keyspace.ts';
import { decodedKvs, EncodedKvs, type KvFormat, recordKvs } from './kv-format.ts';
import { compareLeaseIds } from './lease-codec.ts';
import { visitLeaseKeys } from './lease-keys.ts';
import { type ExpiryOf, visitLeases } from './lease-list.ts';
import type { Lease, Lessor } from './lessor.ts';
import { MemoryBackend } from './memory-backend.ts';
import { readKey, readRange } from './range-read.ts';
import { RecordCache } from './record-cache.ts';
import { checkDeleteRange, checkPut, checkRange, isReadOnly } from './request-check.ts';
import { RevisionWriter, type StoreTotals } from './revision-writer.ts';
import { type Budget, finish, type Sliced, unlimited } from './slices.ts';
import { formatHash } from './state-hash.ts';
import { checkRecords } from './store-invariants.ts';
import { checkRevision, type Readable, Transaction } from './transaction.ts';
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type Key,
  type KeyValue,
  type LeaseId,
  type MvccError,
  noLease,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeRecords,
  type RangeResponse,
  type RangeRuns,
  type Revision,
  revision,
  type TxnRequest,
  type TxnResponse,
} from './types.ts';
import { WatchHub, type WatchSource } from './watch-hub.ts';
import type { StoreWatchRequest, Watcher, WatchSink } from './watcher.ts';

export interface StoreOptions {
  /** The size limit of the cache of newest records. Defaults to 64 MiB. */
  readonly cacheBytesMax?: number;
  /** The result of `loadIndex` for the backend. Without it, the constructor loads the index in one step. */
  readonly loaded?: LoadedIndex;
}

export const cacheBytesDefault = defineLimit('mvcc.cache-bytes', 64 * 1024 * 1024, [256, 65_536]);

/**
 * etcd's data model: a multi-version map of byte strings.
 *
 * Each transaction that changes something gets the next main revision, and each change in it a sub revision.
 * Old revisions can be read and watched until they are compacted. Store is a deterministic state machine: the
 * same calls in the same order give the same state, responses and hash on every member.
 *
 * It is pure and synchronous. All I/O goes through Backend, and it has no clock. It retains the byte arrays
 * that it is given and returns them again, so callers must not modify them. It never commits the backend. The
 * driver commits once per applied batch, together with the applied index, so that both become durable
 * atomically.
 *
 * Requests whose cost grows with the data also have an `…InSlices` form (slices.ts). Any number of sliced reads
 * may be paused, and one sliced write. While a write is paused, the driver must neither start another write
 * nor commit the backend.
 *
 * Invariants
 * - M1: A request that is rejected or changes nothing consumes no revision. All checks precede the first
 *   write.
 * - M2: Main revisions are dense and ascending. If a key changes several times in one, reads see its last
 *   change.
 * - M3: Every revision in [compactRevision, revision] reads the same until it is compacted.
 * - M4: The lease of every existing key exists and lists that key. Leases list no other keys.
 * - M5: A watcher receives every matching change exactly once, in (main, sub) order and in whole revisions,
 *   or is notified with `compacted`. A change that its own transaction undid is lost once exactly that
 *   revision is compacted.
 * - M6: The incremental state hash equals the hash of the state.
 * - M7: The backend has one record for each change in the key index, and otherwise only records that await
 *   `scrub`.
 * - M8: Results do not depend on the progress of `scrub`, on the cache or on the size of slices.
 * - M9: A sliced read returns what it would have returned had it run to its end at once, even if the store is
 *   written or compacted meanwhile. No read sees part of a sliced write.
 */
export class Store {
  readonly #backend: Backend;
  readonly #index: KeyIndex;
  readonly #keyspace: Keyspace;
  readonly #writer: RevisionWriter;
  readonly #hash: IncrementalHash;
  readonly #lessor: Lessor;
  #hub: WatchHub;
  readonly #compaction: Compaction;
  /** Used for metrics. Not part of the replicated state. */
  readonly #totals: StoreTotals = { ranges: 0, puts: 0, putBytes: 0, deletes: 0, txns: 0 };
  #isWriting = false;
  /** Guards against watch sinks that write to the store. */
  #notifying = false;

  /** Loads the state from `backend`, which may be empty. */
  constructor(backend: Backend = new MemoryBackend(), options: StoreOptions = {}) {
    this.#backend = backend;
    const { index, lessor, lastMain: last } = options.loaded ?? finish(loadIndex(backend, unlimited));
    this.#index = index;
    this.#lessor = lessor;
    this.#compaction = new Compaction(backend, this.#index);
    // The newest revision may be a delete that compaction removed, so the compacted revision counts too
    // (etcd#17780).
    const loaded = Math.max(last, this.compactRevision, 1);
    const cache = new RecordCache(options.cacheBytesMax ?? cacheBytesDefault.value);
    this.#keyspace = new Keyspace(backend, this.#index, cache, loaded);
    this.#hash = new IncrementalHash(this.#keyspace);
    this.#writer = new RevisionWriter(this.#keyspace, this.#lessor, this.#hash, this.#totals, loaded);
    this.#hub = new WatchHub(this.#watchSource());
  }

  /** The current revision. An empty store is at 1. */
  get revision(): Revision {
    return this.#writer.revision as Revision;
  }

  /** Whether a sliced write has started and not ended. */
  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** The oldest revision that can still be read, or 0 if there has been no compaction. */
  get compactRevision(): Revision {
    return Math.max(0, this.#compaction.revision) as Revision;
  }

  get watcherCount(): number {
    return this.#hub.watcherCount;
  }

  /** The number of watchers that are unsynced or paused. */
  get slowWatcherCount(): number {
    return this.#hub.slowWatcherCount;
  }

  /** The number of events that writes have matched to watchers, as a measure of that work. */
  get watchMatchCount(): number {
    return this.#hub.matchCount;
  }

  /** Whether `syncWatchers` has work to do. */
  get hasUnsyncedWatchers(): boolean {
    return this.#hub.hasUnsynced;
  }

  get totals(): Readonly<StoreTotals> {
    return this.#totals;
  }

  /** An estimate of the memory that grows with the data: the key index and the leases. */
  get memoryBytes(): number {
    return this.#index.memoryBytes + this.#lessor.memoryBytes;
  }

  /** The number of keys that currently exist. */
  get keyCount(): number {
    return this.#index.existingCount('', unboundedEnd) - this.#writer.addedKeyCount;
  }

  /**
   * Reads a range, in key order unless `sort` is set. Errors: key-not-provided, compacted, future-revision.
   */
  range(request: RangeRequest): Result<RangeResponse, MvccError> {
    return this.#rangeAtOnce(request, decodedKvs);
  }

  /** Like `range`, but returns the encoded KeyValues without decoding them. Callers must not modify them. */
  rangeRecords(request: RangeRequest): Result<RangeRecords, MvccError> {
    const result = this.#rangeAtOnce(request, recordKvs);
    if (!result.ok) return result;
    const { kvs: records, count, more } = result.value;
    return ok({ records, count, more });
  }

  /** Like `rangeRecords`, but returns runs of records that can be sent with no work per key. */
  rangeRuns(request: RangeRequest): Result<RangeRuns, MvccError> {
    const result = this.#rangeAtOnce(request, new EncodedKvs());
    if (!result.ok) return result;
    const { kvs, count, more } = result.value;
    return ok({ ...kvs, count, more });
  }

  /** The sliced form of `range`. The current revision is the one at its first slice. */
  *rangeInSlices<List>(
    request: RangeRequest,
    format: KvFormat<List>,
    budget: Budget,
  ): Sliced<Result<RangeResponse<List>, MvccError>> {
    const errorCode = this.#admitRange(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    return ok(yield* this.#read(readRange(this.#keyspace, request, this.revision, format, budget)));
  }

  /** Puts a key. Errors: key-not-provided, value-provided, lease-provided, key-not-found, lease-not-found. */
  put(request: PutRequest): Result<PutResponse, MvccError> {
    const writer = this.#writer;
    const errorCode = checkPut(request) ?? writer.checkPutLease(request) ?? writer.checkPutKey(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    this.#beginWrite();
    const response = writer.put(request, unlimited);
    this.#endWrite();
    return ok(response);
  }

  /** Deletes the keys in a range, in one revision. Errors: key-not-provided. */
  deleteRange(request: DeleteRangeRequest): Result<DeleteRangeResponse, MvccError> {
    return finish(this.deleteRangeInSlices(request, decodedKvs, unlimited));
  }

  *deleteRangeInSlices<List>(
    request: DeleteRangeRequest,
    format: KvFormat<List>,
    budget: Budget,
  ): Sliced<Result<DeleteRangeResponse<List>, MvccError>> {
    const errorCode = checkDeleteRange(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    return ok(yield* this.#write(this.#writer.deleteRange(request, format, budget)));
  }

  /**
   * Evaluates the compares, then runs one branch in order. Each operation sees the effects of the earlier
   * ones. All compares, including those of nested transactions, see the state before the first operation.
   *
   * Errors: duplicate-key, and those of the operations that would run.
   */
  txn(request: TxnRequest): Result<TxnResponse, MvccError> {
    return finish(this.txnInSlices(request, decodedKvs, unlimited));
  }

  /** The sliced form of `txn`. It counts as a read if neither branch can write. */
  *txnInSlices<List>(
    request: TxnRequest,
    format: KvFormat<List>,
    budget: Budget,
  ): Sliced<Result<TxnResponse<List>, MvccError>> {
    const parts = { keyspace: this.#keyspace, writer: this.#writer, totals: this.#totals };
    const run = new Transaction(parts, this.#readable(), format, budget).run(request);
    return yield* isReadOnly(request) ? this.#read(run) : this.#write(run);
  }

  /**
   * Makes revisions before `compactRevision` unreadable. `scrub` later deletes the records that are no longer
   * needed. Errors: compacted (if not after the last compaction), future-revision.
   */
  compact(compactRevision: number): Result<void, MvccError> {
    if (compactRevision > this.revision) return err({ code: 'future-revision' });
    if (compactRevision <= this.#compaction.revision) return err({ code: 'compacted' });
    this.#compaction.schedule(revision(compactRevision));
    return ok(undefined);
  }

  /**
   * Deletes compacted records, examining about `recordsMax` of them. Reports whether there is more to do. It
   * makes no progress during a sliced write, and leaves the records that a paused read may still need.
   */
  scrub(recordsMax: number): boolean {
    if (this.#isWriting || this.#hub.heldRevision < this.compactRevision) return true;
    return this.#compaction.scrub(recordsMax);
  }

  /**
   * Adds a lease without consuming a revision. `id` must not be 0. Errors: lease-exists, lease-ttl-too-large.
   */
  leaseGrant(id: LeaseId, ttlSeconds: number): Result<Lease, MvccError> {
    return this.#lessor.grant(id, ttlSeconds);
  }

  /** Records a lease's remaining TTL. Does nothing if the lease no longer exists. */
  leaseCheckpoint(id: LeaseId, remainingTtlSeconds: number): void {
    this.#lessor.checkpoint(id, remainingTtlSeconds);
  }

  /** Revokes a lease and deletes its keys, in key order and in one revision. Errors: lease-not-found. */
  leaseRevoke(id: LeaseId): Result<void, MvccError> {
    return finish(this.leaseRevokeInSlices(id, unlimited));
  }

  *leaseRevokeInSlices(id: LeaseId, budget: Budget): Sliced<Result<void, MvccError>> {
    if (!this.#lessor.has(id)) return err({ code: 'lease-not-found' });
    return ok(yield* this.#write(this.#writer.revoke(id, budget)));
  }

  /** Returns the lease that `key` is attached to, or noLease if it has none or does not exist. */
  leaseOf(key: Key): LeaseId {
    return this.#index.get(key)?.lease ?? noLease;
  }

  lease(id: LeaseId): Lease | undefined {
    return this.#lessor.get(id);
  }

  /** Returns all leases at once, ordered by ID. A member that serves requests uses the next two methods. */
  leases(): readonly Lease[] {
    return [...this.eachLease()].toSorted((a, b) => compareLeaseIds(a.id, b.id));
  }

  /** Iterates over the leases in no particular order. They may be granted and revoked meanwhile. */
  eachLease(): Iterable<Lease> {
    return this.#lessor.leases();
  }

  /** Visits the leases of the last commit before the first slice, by expiry. This is a sliced read. */
  *visitLeases(expiryOf: ExpiryOf, budget: Budget, visit: (id: LeaseId) => void): Sliced<void> {
    const view = this.#backend.view();
    try {
      yield* visitLeases(view, expiryOf, budget, visit);
    } finally {
      view.close();
    }
  }

  /**
   * Returns the lease's keys in order, or undefined if there is no such lease. At most `limit` keys are
   * returned, none before `from`. No sliced write may be paused.
   */
  leaseKeys(id: LeaseId, from: Key = '', limit = Infinity): readonly Key[] | undefined {
    assert(!this.#isWriting, 'keys of a lease must not be listed during a write');
    return this.#lessor.keys(id, from, limit);
  }

  /** Visits the keys that the lease has at the first slice, in order. This is a sliced read. */
  *visitLeaseKeys(id: LeaseId, budget: Budget, visit: (key: Key) => void): Sliced<void> {
    yield* this.#read(visitLeaseKeys(this.#keyspace, this.#lessor, id, this.revision, budget, visit));
  }

  /**
   * Like `visitLeaseKeys`, but each slice sees the keys that are attached then, even during a sliced write. Its
   * cost therefore never depends on the other keys.
   */
  visitAttachedKeys(id: LeaseId, budget: Budget, visit: (key: Key) => void): Sliced<void> {
    return visitLeaseKeys(this.#keyspace, this.#lessor, id, Infinity, budget, visit);
  }

  /**
   * Returns a hash of all keys that exist at a revision, for comparing members. For the current revision (0
   * or absent) it takes O(1) after the first call. Otherwise it reads the whole store. Errors: compacted,
   * future-revision.
   */
  hash(atRevision = 0): Result<string, MvccError> {
    const errorCode = checkRevision(atRevision, this.#readable());
    if (errorCode !== undefined) return err({ code: errorCode });
    const main = atRevision > 0 ? atRevision : this.revision;
    return ok(formatHash(this.#hash.sumAt(main), main));
  }

  /**
   * Starts etcd's HashKV of everything up to a revision. 0 means the current one, and a negative one covers
   * nothing. The caller steps the run to its end and closes it. Errors: compacted, future-revision.
   */
  hashKv(atRevision = 0, view: BackendView = this.#backend.view()): Result<HashKvRun, MvccError> {
    const errorCode = checkRevision(atRevision, this.#readable());
    if (errorCode !== undefined) {
      view.close();
      return err({ code: errorCode });
    }
    const hashed = atRevision === 0 ? this.revision : atRevision;
    return ok(new HashKvRun(view, this.#keyspace, hashed, this.#compaction.pin()));
  }

  /**
   * Returns the hash computed by the compaction at exactly this revision. A member retains only a few, in
   * memory, so they are not part of the replicated state.
   */
  compactionHash(atRevision: number): KvHash | undefined {
    return this.#compaction.hashOf(atRevision);
  }

  /**
   * Watches a range. Events are delivered synchronously: at the end of each transaction for a synced watcher,
   * and from `syncWatchers` for one that starts in the past or if the revision is large.
   * There is no ordering between watchers.
   */
  watch(request: StoreWatchRequest, sink: WatchSink): Watcher {
    return this.#hub.watch(request, sink);
  }

  /**
   * Advances unsynced watchers by about `costMax` records or KiB, and ends those whose next revision is
   * compacted. Returns true if some are still unsynced, in which case the caller should call it again.
   */
  syncWatchers(costMax = 1000): boolean {
    this.#startNotifying();
    const behind = this.#hub.sync(costMax);
    this.#notifying = false;
    return behind;
  }

  /**
   * Takes over the watchers of the store that this one replaces after a leader's snapshot. They resume from
   * their positions: none sees a revision twice, and one that is ahead receives nothing until the store
   * reaches it.
   */
  adoptWatchers(previous: Store): void {
    assert(this.watcherCount === 0, 'a store must have no watchers before it adopts others');
    this.#hub = previous.#hub;
    this.#hub.switchTo(this.#watchSource());
    previous.#hub = new WatchHub(previous.#watchSource());
  }

  /** Checks the invariants by reading the whole store, for tests and simulation. @throws AssertionError */
  checkInvariants(): void {
    const { revision: current } = this;
    assert(this.#compaction.revision <= current, 'compacted revision must not exceed the current revision');
    this.#index.checkInvariants();
    this.#hub.checkInvariants();
    const newest = this.#isWriting ? current + 1 : current;
    checkRecords({
      backend: this.#backend,
      keyspace: this.#keyspace,
      lessor: this.#lessor,
      revision: newest,
      scrubbedRevision: this.#compaction.scrubbedRevision,
    });
    assert(
      !this.#hash.isMaintained || this.#hash.recompute(newest) === this.#hash.sumAt(newest),
      'M6: incremental hash must match the state',
    );
  }

  #watchSource(): WatchSource {
    return {
      revision: () => this.revision,
      compactRevision: () => this.compactRevision,
      kvAt: (key, main, held) => this.#kvAt(key, main, held),
      scan: (fromMain, endMain, visit, fromSub) => this.#backend.scan(fromMain, endMain, visit, fromSub),
    };
  }

  #rangeAtOnce<List>(request: RangeRequest, format: KvFormat<List>): Result<RangeResponse<List>, MvccError> {
    if (!isSingleKey(request)) return finish(this.rangeInSlices(request, format, unlimited));
    const errorCode = this.#admitRange(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    return ok(readKey(this.#keyspace, request, this.revision, format, unlimited));
  }

  /** Validates a range request, and counts it if it is valid. */
  #admitRange(request: RangeRequest): MvccError['code'] | undefined {
    const errorCode = checkRange(request) ?? checkRevision(request.revision ?? 0, this.#readable());
    if (errorCode === undefined) this.#totals.ranges++;
    return errorCode;
  }

  #readable(): Readable {
    return { revision: this.revision, compactRevision: this.#compaction.revision };
  }

  /** Runs a read. Everything that is readable at its start stays in the store until it ends (M9). */
  *#read<T>(read: Sliced<T>): Sliced<T> {
    const first = read.next();
    if (first.done === true) return first.value;
    const pin = this.#compaction.pin();
    try {
      yield;
      return yield* read;
    } finally {
      pin.release();
    }
  }

  /** Runs a write as one revision. */
  *#write<T>(write: Sliced<T>): Sliced<T> {
    this.#beginWrite();
    const result = yield* write;
    this.#endWrite();
    return result;
  }

  #beginWrite(): void {
    assert(!this.#notifying, 'watch sink must not write to the store');
    assert(!this.#isWriting, 'a write must not start before the previous one has ended');
    this.#isWriting = true;
  }

  /** Ends the write in progress. If it changed something, advances the revision and notifies watchers. */
  #endWrite(): void {
    this.#isWriting = false;
    const changes = this.#writer.end();
    if (changes === undefined) return;
    this.#startNotifying();
    if (changes === 'stored') this.#hub.notifyStored();
    else this.#hub.notify(changes);
    this.#notifying = false;
  }

  #startNotifying(): void {
    assert(!this.#notifying, 'watch sink must not trigger another delivery');
    this.#notifying = true;
  }

  #kvAt(key: Key, main: number, held: boolean): KeyValue | undefined {
    // Compacted revisions are unreadable even before they are scrubbed (M8).
    if (!held && main < this.#compaction.revision) return undefined;
    const history = this.#index.get(key);
    const at = history === undefined ? -1 : history.at(main);
    return at < 0 ? undefined : this.#keyspace.kv(history!, at);
  }
}
