import { assert, must } from '../base/assert.ts';
import { emptyBytes } from '../base/bytes.ts';
import { err, ok, type Result } from '../base/result.ts';
import type { Backend, BackendView } from './backend.ts';
import { evaluateCompare } from './compare.ts';
import { Compaction } from './compaction.ts';
import { HashKvRun, type KvHash } from './hash-kv.ts';
import { type KeyHistory, KeyIndex } from './key-index.ts';
import {
  decodeHead,
  decodeKeyValue,
  encodeRecord,
  encodeTombstone,
  withoutValue,
} from './key-value-codec.ts';
import { contains, endOf, isSingleKey, unboundedEnd } from './key-range.ts';
import { type Lease, Lessor } from './lessor.ts';
import { MemoryBackend } from './memory-backend.ts';
import { isPlain, scannedMax, select } from './range-selection.ts';
import { RecordCache } from './record-cache.ts';
import { asRuns, RunBuilder } from './record-run.ts';
import { checkDeleteRange, checkPut, checkRange, checkTxn } from './request-check.ts';
import { addDigest, digestOf, formatHash, removeDigest } from './state-hash.ts';
import {
  type Compare,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type Key,
  type KeyValue,
  type LeaseId,
  type MvccError,
  type MvccErrorCode,
  noLease,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeRecords,
  type RangeResponse,
  type RangeRuns,
  type RequestOp,
  type ResponseOp,
  type Revision,
  revision,
  type TxnRequest,
  type TxnResponse,
} from './types.ts';
import { type StoreChange, WatchHub } from './watch-hub.ts';
import type { StoreWatchRequest, Watcher, WatchSink } from './watcher.ts';

export interface StoreOptions {
  /** The size limit of the cache of newest records. Defaults to 64 MiB. */
  readonly cacheBytesMax?: number;
}

/** Operation counts since the store was opened. Operations inside transactions are counted too. */
export interface StoreTotals {
  ranges: number;
  puts: number;
  /** The total size of the keys and values put. */
  putBytes: number;
  deletes: number;
  txns: number;
}

const cacheBytesDefault = 64 * 1024 * 1024;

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
 * - M8: Results do not depend on the progress of `scrub` or on the cache.
 */
export class Store {
  readonly #backend: Backend;
  readonly #index = new KeyIndex();
  readonly #cache: RecordCache;
  readonly #lessor: Lessor;
  readonly #hub: WatchHub;
  readonly #compaction: Compaction;
  /** Used for metrics. Not part of the replicated state. */
  readonly #totals: StoreTotals = { ranges: 0, puts: 0, putBytes: 0, deletes: 0, txns: 0 };
  #revision = 1;
  /**
   * The sum of the digests of all current records. It is maintained from the first call of `hash` onwards.
   */
  #hashSum: number | undefined;
  /** The changes of the transaction in progress, indexed by sub revision. */
  #changes: StoreChange[] = [];
  /** Guards against watch sinks that write to the store. */
  #notifying = false;

  /** Loads the state from `backend`, which may be empty. */
  constructor(backend: Backend = new MemoryBackend(), options: StoreOptions = {}) {
    this.#backend = backend;
    this.#cache = new RecordCache(this.#index, options.cacheBytesMax ?? cacheBytesDefault);
    this.#lessor = new Lessor(backend);
    this.#compaction = new Compaction(backend, this.#index);
    this.#hub = new WatchHub({
      revision: () => this.#revision,
      compactRevision: () => this.compactRevision,
      kvAt: (key, main, held) => this.#kvAt(key, main, held),
      scan: (fromMain, endMain, visit, fromSub) => this.#backend.scan(fromMain, endMain, visit, fromSub),
    });
    this.#load();
  }

  #load(): void {
    const index = this.#index;
    let last = 1;
    this.#backend.scan(0, Number.MAX_SAFE_INTEGER, (main, sub, record) => {
      last = main;
      const { key, createRevision, version, lease } = decodeHead(record);
      const history = index.open(key);
      if (version === 0) index.delete(history, { main, sub });
      else index.put(history, { main, sub }, createRevision, version, lease);
    });
    // The newest revision may be a delete that compaction removed, so the compacted revision counts too
    // (etcd#17780).
    this.#revision = Math.max(last, this.compactRevision, 1);
    const cursor = index.existing('', unboundedEnd);
    while (cursor.next()) {
      const history = cursor.value;
      if (history.lease !== noLease) this.#lessor.attach(history.lease, history.key);
    }
  }

  /** The current revision. An empty store is at 1. */
  get revision(): Revision {
    return this.#revision as Revision;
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

  /** Whether `syncWatchers` has work to do. */
  get hasUnsyncedWatchers(): boolean {
    return this.#hub.hasUnsynced;
  }

  get totals(): Readonly<StoreTotals> {
    return this.#totals;
  }

  /** The number of keys that currently exist. */
  get keyCount(): number {
    return this.#index.existingCount('', unboundedEnd);
  }

  /**
   * Reads a range, in key order unless `sort` is set. Errors: key-not-provided, compacted, future-revision.
   */
  range(request: RangeRequest): Result<RangeResponse, MvccError> {
    const errorCode = checkRange(request) ?? this.#checkRevision(request.revision ?? 0);
    return errorCode === undefined ? ok(this.#range(request)) : err({ code: errorCode });
  }

  /** Like `range`, but returns the encoded KeyValues without decoding them. Callers must not modify them. */
  rangeRecords(request: RangeRequest): Result<RangeRecords, MvccError> {
    const errorCode = checkRange(request) ?? this.#checkRevision(request.revision ?? 0);
    return errorCode === undefined ? ok(this.#rangeRecords(request)) : err({ code: errorCode });
  }

  /**
   * Like `rangeRecords`, for large results. Returns runs of records that can be sent with no work per key.
   */
  rangeRuns(request: RangeRequest): Result<RangeRuns, MvccError> {
    const errorCode = checkRange(request) ?? this.#checkRevision(request.revision ?? 0);
    return errorCode === undefined ? ok(this.#rangeRuns(request)) : err({ code: errorCode });
  }

  /** Puts a key. Errors: key-not-provided, value-provided, lease-provided, key-not-found, lease-not-found. */
  put(request: PutRequest): Result<PutResponse, MvccError> {
    const errorCode = checkPut(request) ?? this.#checkPutLease(request) ?? this.#checkPutKey(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    const response = this.#put(request);
    this.#end();
    return ok(response);
  }

  /** Deletes the keys in a range, in one revision. Errors: key-not-provided. */
  deleteRange(request: DeleteRangeRequest): Result<DeleteRangeResponse, MvccError> {
    const errorCode = checkDeleteRange(request);
    if (errorCode !== undefined) return err({ code: errorCode });
    const response = this.#deleteRange(request);
    this.#end();
    return ok(response);
  }

  /**
   * Evaluates the compares, then runs one branch in order. Each operation sees the effects of the earlier
   * ones. All compares, including those of nested transactions, see the state before the first operation.
   *
   * Errors: duplicate-key, and those of the operations that would run.
   */
  txn(request: TxnRequest): Result<TxnResponse, MvccError> {
    // The operation limit is enforced before proposing. Members may have different limits, but must agree
    // here.
    let errorCode = checkTxn(request, Infinity);
    if (errorCode !== undefined) return err({ code: errorCode });
    const path: boolean[] = [];
    this.#choosePath(request, path);
    errorCode = this.#checkOperations(request, path);
    if (errorCode !== undefined) return err({ code: errorCode });
    this.#totals.txns++;
    const response = this.#txn(request, path.values());
    this.#end();
    return ok(response);
  }

  /**
   * Makes revisions before `compactRevision` unreadable. `scrub` later deletes the records that are no longer
   * needed. Errors: compacted (if not after the last compaction), future-revision.
   */
  compact(compactRevision: number): Result<void, MvccError> {
    if (compactRevision > this.#revision) return err({ code: 'future-revision' });
    if (compactRevision <= this.#compaction.revision) return err({ code: 'compacted' });
    this.#compaction.schedule(revision(compactRevision));
    return ok(undefined);
  }

  /** Deletes compacted records, examining about `recordsMax` of them. Reports whether there is more to do. */
  scrub(recordsMax: number): boolean {
    return this.#hub.heldRevision < this.compactRevision || this.#compaction.scrub(recordsMax);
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
    const keys = this.#lessor.keys(id);
    if (keys === undefined) return err({ code: 'lease-not-found' });
    // etcd counts a separate delete for each key.
    this.#totals.deletes += keys.length;
    for (const key of keys) this.#delete(must(this.#index.get(key)));
    this.#lessor.drop(id);
    this.#end();
    return ok(undefined);
  }

  /** Returns the lease that `key` is attached to, or noLease if it has none or does not exist. */
  leaseOf(key: Key): LeaseId {
    return this.#index.get(key)?.lease ?? noLease;
  }

  lease(id: LeaseId): Lease | undefined {
    return this.#lessor.get(id);
  }

  /** Returns all leases, ordered by ID. */
  leases(): readonly Lease[] {
    return this.#lessor.leases();
  }

  /** Returns the lease's keys in order, or undefined if there is no such lease. */
  leaseKeys(id: LeaseId): readonly Key[] | undefined {
    return this.#lessor.keys(id);
  }

  /**
   * Returns a hash of all keys that exist at a revision, for comparing members. For the current revision (0
   * or absent) it takes O(1) after the first call. Otherwise it reads the whole store. Errors: compacted,
   * future-revision.
   */
  hash(atRevision = 0): Result<string, MvccError> {
    const errorCode = this.#checkRevision(atRevision);
    if (errorCode !== undefined) return err({ code: errorCode });
    if (atRevision <= 0 || atRevision === this.#revision)
      return ok(formatHash(this.#currentHashSum(), this.#revision));
    return ok(formatHash(this.#hashAt(atRevision), atRevision));
  }

  /**
   * Starts etcd's HashKV of everything up to a revision. 0 means the current one, and a negative one covers
   * nothing. The caller steps the run to its end and closes it. Errors: compacted, future-revision.
   */
  hashKv(atRevision = 0, view: BackendView = this.#backend.view()): Result<HashKvRun, MvccError> {
    const errorCode = this.#checkRevision(atRevision);
    if (errorCode !== undefined) {
      view.close();
      return err({ code: errorCode });
    }
    const hashed = atRevision === 0 ? this.#revision : atRevision;
    return ok(new HashKvRun(view, this.#index, hashed, this.#compaction.revision));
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
    this.#hub.adopt(previous.#hub);
  }

  /** Checks the invariants by reading the whole store, for tests and simulation. @throws AssertionError */
  checkInvariants(): void {
    assert(this.#changes.length === 0, 'no transaction may be in progress');
    assert(
      this.#compaction.revision <= this.#revision,
      'compacted revision must not exceed the current revision',
    );
    this.#index.checkInvariants();
    this.#hub.checkInvariants();
    let records = 0;
    let leased = 0;
    const cursor = this.#index.all('', unboundedEnd);
    while (cursor.next()) {
      const history = cursor.value;
      const { key, length } = history;
      records += length;
      let kv: KeyValue | undefined;
      for (let i = 0; i < length; i++) {
        // Bypasses the cache, so that the check does not fill it.
        const main = history.mainAt(i);
        kv = decodeKeyValue(this.#stored(history, i), main);
        assert(kv.key === key, 'M7: record must have the key of its history');
        assert(
          (kv.version === 0) === history.isTombstone(i),
          'M7: record must have version 0 exactly if it is a tombstone',
        );
        assert(main <= this.#revision, 'M2: record must not be newer than the current revision');
        const superseded = i + 1 < length && history.mainAt(i + 1) <= this.#compaction.scrubbedRevision;
        assert(!superseded, 'M3: superseded record must have been scrubbed');
      }
      const last = history.mainAt(length - 1);
      assert(
        history.exists || last >= this.#compaction.scrubbedRevision,
        'M3: tombstone before the compaction must have been scrubbed',
      );
      if (!history.exists) continue;
      assert(
        kv?.version === history.version && kv.lease === history.lease,
        'index must match the version and lease of the newest record',
      );
      assert(
        kv.createRevision === history.createRevision,
        'index must match the create revision of the newest record',
      );
      if (kv.lease === noLease) continue;
      leased++;
      assert(this.#lessor.holds(kv.lease, kv.key), 'M4: lease must list its key');
    }
    assert(
      records === this.#backend.recordCount,
      'M7: backend and index must have the same number of records',
    );
    assert(this.#lessor.keyCount === leased, 'M4: leases must list only their own keys');
    assert(
      this.#hashSum === undefined || this.#hashAt(this.#revision) === this.#hashSum,
      'M6: incremental hash must match the state',
    );
  }

  /**
   * The revision that a current read sees. Inside a transaction that has changed something, it is the
   * transaction's own.
   */
  get #readRevision(): number {
    return this.#changes.length > 0 ? this.#revision + 1 : this.#revision;
  }

  #checkRevision(atRevision: number): MvccErrorCode | undefined {
    if (atRevision <= 0) return undefined;
    if (atRevision > this.#revision) return 'future-revision';
    return atRevision < this.#compaction.revision ? 'compacted' : undefined;
  }

  #checkPutLease({ lease = noLease }: PutRequest): MvccErrorCode | undefined {
    return lease === noLease || this.#lessor.has(lease) ? undefined : 'lease-not-found';
  }

  /**
   * Checks that the key exists if the put needs it to. `deleted` has the earlier deletes of the same
   * transaction.
   */
  #checkPutKey(request: PutRequest, deleted: readonly DeleteRangeRequest[] = []): MvccErrorCode | undefined {
    if (request.ignoreValue !== true && request.ignoreLease !== true) return undefined;
    if (this.#index.get(request.key)?.exists !== true) return 'key-not-found';
    // etcd checks only the state before the transaction, applies half of it, and then crashes on every
    // member.
    return deleted.some((range) => contains(range, request.key)) ? 'key-not-found' : undefined;
  }

  /**
   * Appends the branch that each transaction takes to `path`, in operation order with parents before
   * children.
   */
  #choosePath(txn: TxnRequest, path: boolean[]): void {
    const succeeded = txn.compare.every((compare) => this.#compare(compare));
    path.push(succeeded);
    for (const op of succeeded ? txn.success : txn.failure) {
      if (op.type === 'txn') this.#choosePath(op.request, path);
    }
  }

  #compare(compare: Compare): boolean {
    if (isSingleKey(compare)) {
      const history = this.#index.get(compare.key);
      return evaluateCompare(compare, history?.exists === true ? history : undefined, this.#valueOf);
    }
    const cursor = this.#index.existing(compare.key, endOf(compare));
    if (!cursor.next()) return evaluateCompare(compare, undefined, this.#valueOf);
    do {
      if (!evaluateCompare(compare, cursor.value, this.#valueOf)) return false;
    } while (cursor.next());
    return true;
  }

  /** Validates the operations that will run: first all puts and then all reads, as etcd does. */
  #checkOperations(txn: TxnRequest, path: readonly boolean[]): MvccErrorCode | undefined {
    const deleted: DeleteRangeRequest[] = [];
    const errorCode = this.#firstError(txn, path.values(), (op) => {
      if (op.type === 'delete-range') deleted.push(op.request);
      if (op.type !== 'put') return undefined;
      return this.#checkPutKey(op.request, deleted) ?? this.#checkPutLease(op.request);
    });
    if (errorCode !== undefined) return errorCode;
    return this.#firstError(txn, path.values(), (op) => {
      if (op.type !== 'range') return undefined;
      const at = op.request.revision ?? 0;
      // Only inside a transaction, etcd takes a negative revision literally. It is compacted, except for -1
      // before the first compaction.
      return at < 0 && at < this.#compaction.revision ? 'compacted' : this.#checkRevision(at);
    });
  }

  #firstError(
    txn: TxnRequest,
    path: IterableIterator<boolean>,
    check: (op: RequestOp) => MvccErrorCode | undefined,
  ): MvccErrorCode | undefined {
    const succeeded = path.next().value as boolean;
    for (const op of succeeded ? txn.success : txn.failure) {
      const errorCode = op.type === 'txn' ? this.#firstError(op.request, path, check) : check(op);
      if (errorCode !== undefined) return errorCode;
    }
    return undefined;
  }

  #txn(txn: TxnRequest, path: IterableIterator<boolean>): TxnResponse {
    const succeeded = path.next().value as boolean;
    const responses: ResponseOp[] = [];
    for (const op of succeeded ? txn.success : txn.failure) responses.push(this.#op(op, path));
    return { succeeded, responses };
  }

  #op(op: RequestOp, path: IterableIterator<boolean>): ResponseOp {
    switch (op.type) {
      case 'range':
        return { type: 'range', response: this.#range(op.request) };
      case 'put':
        return { type: 'put', response: this.#put(op.request) };
      case 'delete-range':
        return { type: 'delete-range', response: this.#deleteRange(op.request) };
      case 'txn':
        return { type: 'txn', response: this.#txn(op.request, path) };
    }
  }

  #range(request: RangeRequest): RangeResponse {
    this.#totals.ranges++;
    const limit = (request.limit ?? 0) > 0 ? request.limit! : Infinity;
    const plain = isPlain(request);
    const found: KeyValue[] = [];
    const kvsMax = request.countOnly === true ? 0 : scannedMax(request, limit);
    const count = this.#visit(request, kvsMax, (history, at) => {
      found.push(decodeKeyValue(this.#record(history, at), history.mainAt(at)));
    });
    if (request.countOnly === true) return { kvs: found, count, more: false };
    const selected = plain ? found : select(found, request);
    const more = plain ? count > found.length : selected.length > limit;
    const kvs = selected.length > limit ? selected.slice(0, limit) : selected;
    return {
      kvs: request.keysOnly === true ? kvs.map((kv) => ({ ...kv, value: emptyBytes })) : kvs,
      count,
      more,
    };
  }

  #rangeRecords(request: RangeRequest): RangeRecords {
    this.#totals.ranges++;
    const limit = (request.limit ?? 0) > 0 ? request.limit! : Infinity;
    if (request.countOnly === true) {
      return { records: [], count: this.#visit(request, 0, () => {}), more: false };
    }
    let records: Uint8Array[] = [];
    let count: number;
    let more: boolean;
    if (isPlain(request)) {
      count = this.#visit(request, limit, (history, at) => records.push(this.#record(history, at)));
      more = count > records.length;
    } else {
      const found: { readonly record: Uint8Array; readonly kv: KeyValue }[] = [];
      count = this.#visit(request, scannedMax(request, limit), (history, at) => {
        const record = this.#record(history, at);
        found.push({ record, kv: decodeKeyValue(record, history.mainAt(at)) });
      });
      const recordOf = new Map(found.map(({ kv, record }) => [kv, record]));
      const selected = select([...recordOf.keys()], request);
      more = selected.length > limit;
      records = selected.slice(0, limit).map((kv) => must(recordOf.get(kv)));
    }
    return { records: request.keysOnly === true ? records.map(withoutValue) : records, count, more };
  }

  #rangeRuns(request: RangeRequest): RangeRuns {
    const main = (request.revision ?? 0) > 0 ? request.revision! : this.#readRevision;
    const isNewest = main === this.#readRevision && !isSingleKey(request);
    if (!isNewest || !isPlain(request) || request.keysOnly === true || request.countOnly === true) {
      return asRuns(this.#rangeRecords(request));
    }
    this.#totals.ranges++;
    const limit = (request.limit ?? 0) > 0 ? request.limit! : Infinity;
    const end = endOf(request);
    const runs: Uint8Array[] = [];
    let length = 0;
    let kvCount = 0;
    let lastKey = '';
    const leaf = this.#index.existingLeaves(request.key, end);
    while (kvCount < limit && leaf.next()) {
      const { values, from } = leaf;
      const to = Math.min(leaf.to, from + limit - kvCount);
      const bytes =
        this.#cache.run(leaf, to, this.#readNewest)?.part(from, to) ?? this.#joinRecords(values, from, to);
      runs.push(bytes);
      length += bytes.length;
      kvCount += to - from;
      lastKey = values[to - 1]!.key;
    }
    const count = kvCount < limit ? kvCount : this.#index.existingCount(request.key, end);
    return { runs, length, kvCount, lastKey, count, more: count > kvCount };
  }

  /** Joins records [from, to) of a leaf without caching the result. */
  #joinRecords(histories: readonly KeyHistory[], from: number, to: number): Uint8Array {
    const builder = new RunBuilder();
    for (let i = from; i < to; i++) builder.addRecord(this.#record(histories[i]!, histories[i]!.length - 1));
    return builder.finish();
  }

  /** Visits the first `kvsMax` kvs of the range in key order, and returns the total number in the range. */
  #visit(request: RangeRequest, kvsMax: number, visit: (history: KeyHistory, at: number) => void): number {
    const main = (request.revision ?? 0) > 0 ? request.revision! : this.#readRevision;
    if (isSingleKey(request)) {
      const history = this.#index.get(request.key);
      const at = history === undefined ? -1 : history.at(main);
      if (at < 0) return 0;
      if (kvsMax > 0) visit(history!, at);
      return 1;
    }
    const end = endOf(request);
    let count = 0;
    if (main === this.#readRevision) {
      const cursor = this.#index.existing(request.key, end);
      while (count < kvsMax && cursor.next()) {
        const history = cursor.value;
        visit(history, history.length - 1);
        count++;
      }
      return count < kvsMax ? count : this.#index.existingCount(request.key, end);
    }
    const cursor = this.#index.all(request.key, end);
    while (cursor.next()) {
      const at = cursor.value.at(main);
      if (at < 0) continue;
      if (count++ < kvsMax) visit(cursor.value, at);
    }
    return count;
  }

  #put(request: PutRequest): PutResponse {
    const history = this.#index.open(request.key);
    const previous =
      history.exists && (request.prevKv === true || request.ignoreValue === true)
        ? this.#newestOf(history)
        : undefined;
    const modRevision = this.#revision + 1;
    const createRevision = history.exists ? history.createRevision : modRevision;
    const version = history.version + 1;
    const lease = request.ignoreLease === true ? history.lease : (request.lease ?? noLease);
    const value = request.ignoreValue === true ? must(previous).value : request.value;
    const record = encodeRecord(request.key, createRevision, modRevision, version, value, lease);
    this.#totals.puts++;
    this.#totals.putBytes += request.key.length + value.length;
    const detached = history.lease;
    const at = { main: modRevision, sub: this.#changes.length };
    this.#index.put(history, at, createRevision, version, lease);
    this.#change(history, at, record, false);
    if (detached !== lease) {
      if (detached !== noLease) this.#lessor.detach(detached, request.key);
      if (lease !== noLease) this.#lessor.attach(lease, request.key);
    }
    return request.prevKv === true && previous !== undefined ? { prevKv: previous } : {};
  }

  #deleteRange(request: DeleteRangeRequest): DeleteRangeResponse {
    this.#totals.deletes++;
    const found: KeyHistory[] = [];
    const prevKvs: KeyValue[] = [];
    this.#visit({ key: request.key, rangeEnd: request.rangeEnd ?? '' }, Infinity, (history) => {
      found.push(history);
      if (request.prevKv === true) prevKvs.push(this.#newestOf(history));
    });
    for (const history of found) this.#delete(history);
    return { deleted: found.length, prevKvs };
  }

  #delete(history: KeyHistory): void {
    const { key, lease } = history;
    if (lease !== noLease) this.#lessor.detach(lease, key);
    const at = { main: this.#revision + 1, sub: this.#changes.length };
    this.#index.delete(history, at);
    this.#change(history, at, encodeTombstone(key), true);
  }

  /** Writes the next sub revision of the transaction in progress. */
  #change(
    history: KeyHistory,
    { main, sub }: { readonly main: number; readonly sub: number },
    record: Uint8Array,
    tombstone: boolean,
  ): void {
    assert(!this.#notifying, 'watch sink must not write to the store');
    this.#changes.push({ key: history.key, main, record, tombstone });
    this.#backend.put(main, sub, record);
    this.#cache.drop(history);
    if (this.#hashSum === undefined) return;
    const digest = tombstone ? 0 : digestOf(record);
    this.#hashSum = addDigest(removeDigest(this.#hashSum, history.digest), digest);
    history.digest = digest;
  }

  /**
   * Ends the transaction in progress. If it changed something, advances the revision and notifies watchers.
   */
  #end(): void {
    const changes = this.#changes;
    if (changes.length === 0) return;
    this.#changes = [];
    this.#revision++;
    this.#startNotifying();
    this.#hub.notify(changes);
    this.#notifying = false;
  }

  #startNotifying(): void {
    assert(!this.#notifying, 'watch sink must not trigger another delivery');
    this.#notifying = true;
  }

  readonly #valueOf = (history: KeyHistory): Uint8Array => this.#newestOf(history).value;

  #newestOf(history: KeyHistory): KeyValue {
    return this.#readAt(history, history.length - 1);
  }

  #kvAt(key: Key, main: number, held: boolean): KeyValue | undefined {
    // Compacted revisions are unreadable even before they are scrubbed (M8).
    if (!held && main < this.#compaction.revision) return undefined;
    const history = this.#index.get(key);
    const at = history === undefined ? -1 : history.at(main);
    return at < 0 ? undefined : this.#readAt(history!, at);
  }

  #readAt(history: KeyHistory, at: number): KeyValue {
    return decodeKeyValue(this.#record(history, at), history.mainAt(at));
  }

  /** Returns the record of a change. The newest record of a key goes through the cache. */
  #record(history: KeyHistory, at: number): Uint8Array {
    if (at !== history.length - 1 || !history.exists) return this.#stored(history, at);
    return this.#cache.get(history) ?? this.#cache.add(history, this.#stored(history, at));
  }

  readonly #readNewest = (history: KeyHistory): Uint8Array => this.#stored(history, history.length - 1);

  #stored(history: KeyHistory, at: number): Uint8Array {
    return must(
      this.#backend.get(history.mainAt(at), history.subAt(at)),
      'M7: indexed change must have a record',
    );
  }

  /**
   * Returns the current hash sum, and maintains it from now on. It is computed lazily, because few stores
   * need it and a large one takes seconds to read.
   */
  #currentHashSum(): number {
    if (this.#hashSum !== undefined) return this.#hashSum;
    let sum = 0;
    const cursor = this.#index.existing('', unboundedEnd);
    while (cursor.next()) {
      const history = cursor.value;
      history.digest = digestOf(this.#readNewest(history));
      sum = addDigest(sum, history.digest);
    }
    this.#hashSum = sum;
    return sum;
  }

  #hashAt(main: number): number {
    let sum = 0;
    const cursor = this.#index.all('', unboundedEnd);
    while (cursor.next()) {
      const at = cursor.value.at(main);
      if (at >= 0) sum = addDigest(sum, digestOf(this.#stored(cursor.value, at)));
    }
    return sum;
  }
}
