import { assert } from '../base/assert.ts';
import { emptyBytes, encodeUtf8, putUint64 } from '../base/bytes.ts';
import { crc32c } from '../base/crc32c.ts';
import type { BackendView } from './backend.ts';
import type { Change, KeyIndex } from './key-index.ts';
import { decodeKey, isTombstone } from './key-value-codec.ts';
import { allKeys, type Keyspace } from './keyspace.ts';
import { readMark, revisionMarks } from './revision-marks.ts';
import { scanSlice, startOf } from './sliced-scan.ts';
import { Budget } from './slices.ts';
import type { Key } from './types.ts';

const bucketName = encodeUtf8('key');
const underscore = '_'.charCodeAt(0);
const tombstoneMark = 't'.charCodeAt(0);

/**
 * A hash of the history up to `revision`, after a compaction at `compactRevision`, which is -1 if there was
 * none.
 */
export interface KvHash {
  readonly hash: number;
  readonly revision: number;
  readonly compactRevision: number;
}

/** Keeps a later compaction from deleting the records that were readable when a read started. */
export interface CompactionPin {
  /** The compacted revision at the start of the read. -1 if the store was never compacted. */
  readonly compactRevision: number;
  release(): void;
}

/**
 * The checksum behind etcd's history hashes (storage/mvcc/hash.go): CRC-32C of the bucket name, followed by
 * the key and record of each revision. A revision's key is its main and sub revision, eight bytes each,
 * separated by '_' and followed by 't' for a tombstone.
 */
class RevisionSum {
  readonly #revisionKey = new Uint8Array(18);
  readonly #putKey = this.#revisionKey.subarray(0, 17);
  #crc = crc32c(bucketName);
  /** The revision of the empty record of a revision bump, until it has been added. Otherwise -1. */
  #bumped: number;

  constructor(bumped: number) {
    this.#bumped = bumped;
    this.#revisionKey[8] = underscore;
    this.#revisionKey[17] = tombstoneMark;
  }

  add(main: number, sub: number, tombstone: boolean, record: Uint8Array): void {
    this.#addBumpBefore(main);
    const key = this.#revisionKey;
    putUint64(key, 0, main);
    putUint64(key, 9, sub);
    this.#crc = crc32c(record, crc32c(tombstone ? key : this.#putKey, this.#crc));
  }

  /** Returns the checksum, once all records have been added. */
  finish(): number {
    this.#addBumpBefore(Infinity);
    return this.#crc;
  }

  #addBumpBefore(main: number): void {
    const bumped = this.#bumped;
    if (bumped < 0 || main < bumped) return;
    this.#bumped = -1;
    this.add(bumped, 0, false, emptyBytes);
  }
}

/** Returns the cost of hashing a record, in units of an ordinary record. It limits the size of a batch. */
export function hashCost(record: Uint8Array): number {
  return 1 + (record.length >>> 10);
}

/**
 * Computes etcd's HashKV over all revisions up to a given one. Of the records at or before the compaction,
 * only those that are current at the *given* revision count. If no key exists at that revision, etcd instead
 * counts everything that the compaction retains except tombstones.
 *
 * It runs in steps over a view, so that a large store does not block its member. Its result is that of the
 * store at its start, even if the store is written or compacted in the meantime.
 */
export class HashKvRun {
  readonly revision: number;
  /** -1 if the store was never compacted. */
  readonly compactRevision: number;
  readonly #view: BackendView;
  readonly #keyspace: Keyspace;
  readonly #pin: CompactionPin;
  /** A compacted record is hashed only if it is current at this revision. */
  #currentAt: number;
  /** Where the search for a key that exists at `revision` continues. Undefined when it has ended. */
  #nextKey: Key | undefined = '';
  readonly #sum: RevisionSum;
  /** The next record to hash. Undefined when all are hashed. */
  #next: Change | undefined = startOf(0);

  constructor(view: BackendView, keyspace: Keyspace, revision: number, pin: CompactionPin) {
    this.#view = view;
    this.#keyspace = keyspace;
    this.#pin = pin;
    this.revision = revision;
    this.compactRevision = pin.compactRevision;
    const bumped = revision < 0 ? -1 : readMark(view, revisionMarks.bumped);
    this.#sum = new RevisionSum(bumped);
    // To etcd, the record of a bump is a key that always exists.
    this.#currentAt = bumped < 0 ? pin.compactRevision : revision;
  }

  /** Hashes about `recordsMax` more records, and reports whether any remain. */
  step(recordsMax: number): boolean {
    return this.runSlice(new Budget(recordsMax));
  }

  /** Hashes records until `budget` is spent, and reports whether any remain. */
  runSlice(budget: Budget): boolean {
    if (this.#next === undefined) return false;
    if (this.#searchExistingKey(budget)) return true;
    const { index } = this.#keyspace;
    this.#next = scanSlice(this.#view, this.#next, this.revision + 1, budget.left, (main, sub, record) => {
      const tombstone = isTombstone(record);
      if (main > this.compactRevision || (!tombstone && isCurrentAt(index, record, main, this.#currentAt))) {
        this.#sum.add(main, sub, tombstone, record);
      }
      const cost = hashCost(record);
      budget.spend(cost);
      return cost;
    });
    return this.#next !== undefined;
  }

  /** Continues the search that determines `#currentAt`. Reports whether it needs another slice. */
  #searchExistingKey(budget: Budget): boolean {
    if (this.#nextKey === undefined) return false;
    this.#nextKey = this.#keyspace.scanSlice(allKeys, this.#nextKey, this.revision, budget, () => {
      this.#currentAt = this.revision;
      return false;
    });
    return this.#nextKey !== undefined;
  }

  get hash(): number {
    assert(this.#next === undefined, 'hash must not be read before all records are hashed');
    return this.#sum.finish();
  }

  close(): void {
    this.#view.close();
    this.#pin.release();
  }
}

/**
 * The hash that etcd computes during a compaction, and then returns for exactly that revision. It covers
 * every revision after the previous compaction, and those older records that this compaction retains.
 *
 * It always equals the result of a HashKvRun before the compaction, because a member that has not compacted yet
 * returns that for the same pair of revisions. In etcd the two differ if no key exists at the revision.
 */
export class CompactionHash {
  readonly #index: KeyIndex;
  readonly #revision: number;
  readonly #previous: number;
  readonly #sum: RevisionSum;
  /** The sum that applies if no key exists at the revision. Undefined once one is known to exist. */
  #sumIfEmpty: RevisionSum | undefined;

  constructor(index: KeyIndex, revision: number, previous: number, bumped: number) {
    this.#sum = new RevisionSum(bumped);
    this.#sumIfEmpty = bumped < 0 ? new RevisionSum(bumped) : undefined;
    this.#index = index;
    this.#revision = revision;
    this.#previous = previous;
  }

  /** Adds a record. All records up to the compaction must be added in order, before they are deleted. */
  add(main: number, sub: number, record: Uint8Array): void {
    const tombstone = isTombstone(record);
    const isNew = main > this.#previous;
    const isCurrent = (revision: number): boolean =>
      !tombstone && isCurrentAt(this.#index, record, main, revision);
    if (isNew || isCurrent(this.#revision)) this.#sum.add(main, sub, tombstone, record);
    if (this.#sumIfEmpty === undefined) return;
    if (isCurrent(this.#revision)) this.#sumIfEmpty = undefined;
    else if (isNew || isCurrent(this.#previous)) this.#sumIfEmpty.add(main, sub, tombstone, record);
  }

  /** The result, once all records have been added. */
  get value(): KvHash {
    const hash = (this.#sumIfEmpty ?? this.#sum).finish();
    return { hash, revision: this.#revision, compactRevision: this.#previous };
  }
}

/**
 * Reports whether the put at `main` is its key's current record at `revision`. A key is put at most once per
 * revision.
 */
function isCurrentAt(index: KeyIndex, record: Uint8Array, main: number, revision: number): boolean {
  const history = index.get(decodeKey(record));
  const at = history === undefined ? -1 : history.at(revision);
  return at >= 0 && history!.mainAt(at) === main;
}
