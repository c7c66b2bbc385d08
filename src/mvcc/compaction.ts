import { assert } from '../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import type { Backend } from './backend.ts';
import { CompactionHash, hashCost, type KvHash } from './hash-kv.ts';
import type { Change, KeyIndex } from './key-index.ts';
import { decodeKey } from './key-value-codec.ts';
import { scanSlice, startOf } from './sliced-scan.ts';
import type { Key } from './types.ts';

const scheduledName = 'compact/scheduled';
const finishedName = 'compact/finished';
/** Hashes of so many compactions are remembered, as etcd does (hashStorageMaxSize). */
const hashesMax = 10;
/** A compaction of more than this is not hashed on the way: that reads all there is, where scrubbing reads what is new. */
const hashedBytesMax = 256 * 1024 * 1024;

/** A store that is opened on `backend` is at `revision`, which is above all that it holds, and has no past (etcdutl's --bump-revision --mark-compacted). */
export function skipTo(backend: Backend, revision: number): void {
  backend.setValue(scheduledName, encodeUtf8(String(revision)));
  backend.commit();
}

/**
 * Forgetting the past. `schedule` is at once what everybody goes by; the records that nobody can see any more are removed by
 * `scrub`, a slice at a time, and a restart in the middle goes on where it has to.
 */
export class Compaction {
  readonly #backend: Backend;
  readonly #index: KeyIndex;
  /** -1, as in etcd, until the first compaction: compacting at 0 succeeds once. */
  #revision: number;
  #finished: number;
  /** The next record to scrub; above `#revision` when all is done. */
  #next: Change;
  /** Of the compaction under way. It is not durable: after a restart in the middle there is none. */
  #hash: CompactionHash | undefined;
  /** The next record to hash of those that the previous compaction left; undefined when all are hashed. */
  #nextLeft: Change | undefined;
  /** The compaction before the one under way. */
  #previous = -1;
  #hashes: readonly KvHash[] = [];

  constructor(backend: Backend, index: KeyIndex) {
    this.#backend = backend;
    this.#index = index;
    this.#revision = read(backend, scheduledName);
    this.#finished = read(backend, finishedName);
    this.#next = startOf(this.#finished < this.#revision ? Math.max(0, this.#finished) : this.#revision + 1);
  }

  /** Nothing before it can be read. */
  get revision(): number {
    return this.#revision;
  }

  /** Nothing is left of what was superseded at or before it. */
  get scrubbedRevision(): number {
    return this.#finished;
  }

  /** The hash that the compaction at just this revision took, if it is remembered. */
  hashOf(revision: number): KvHash | undefined {
    return this.#hashes.find((hash) => hash.revision === revision);
  }

  schedule(revision: number): void {
    assert(revision > this.#revision, 'compaction goes forward');
    this.#hash =
      this.#backend.liveBytes <= hashedBytesMax
        ? new CompactionHash(this.#index, revision, this.#revision)
        : undefined;
    this.#nextLeft = this.#revision < 0 ? undefined : startOf(0);
    this.#previous = this.#revision;
    // A tombstone may have stayed for being at the last compaction's very revision, so start there.
    this.#next = startOf(Math.min(this.#next.main, Math.max(0, this.#revision)));
    this.#revision = revision;
    this.#backend.setValue(scheduledName, encodeUtf8(String(revision)));
  }

  /**
   * Returns whether there is more to do. Only a key that changed since the last compaction has something to forget. Each change
   * drops the one before it, so that a slice removes about as much as it looks at, however often a key changed.
   */
  scrub(recordsMax: number): boolean {
    if (this.#next.main > this.#revision) return false;
    if (this.#hashLeft(recordsMax)) return true;
    const hash = this.#hash;
    const changes: (readonly [key: Key, change: Change])[] = [];
    const next = scanSlice(this.#backend, this.#next, this.#revision + 1, recordsMax, (main, sub, record) => {
      changes.push([decodeKey(record), { main, sub }]);
      if (hash === undefined || main <= this.#previous) return 1;
      hash.add(main, sub, record);
      return hashCost(record);
    });
    const forgotten = changes.flatMap(([key, { main, sub }]) =>
      this.#index.forgetBefore(key, main, this.#revision, sub),
    );
    // In the backend's order, so that it reads each block once instead of alternating between distant ones.
    for (const { main, sub } of forgotten.toSorted((a, b) => a.main - b.main || a.sub - b.sub))
      this.#backend.delete(main, sub);
    this.#next = next ?? startOf(this.#revision + 1);
    if (next !== undefined) return true;
    this.#finished = this.#revision;
    this.#backend.setValue(finishedName, encodeUtf8(String(this.#finished)));
    if (hash !== undefined) this.#hashes = [...this.#hashes, hash.value].slice(-hashesMax);
    this.#hash = undefined;
    return false;
  }

  /** Hashes a slice of what the compaction before has left, before any of it is removed. Returns whether there was any. */
  #hashLeft(recordsMax: number): boolean {
    const hash = this.#hash;
    if (hash === undefined || this.#nextLeft === undefined) return false;
    const end = this.#previous + 1;
    this.#nextLeft = scanSlice(this.#backend, this.#nextLeft, end, recordsMax, (main, sub, record) => {
      hash.add(main, sub, record);
      return hashCost(record);
    });
    return true;
  }
}

function read(backend: Backend, name: string): number {
  const value = backend.value(name);
  return value === undefined ? -1 : Number(decodeUtf8(value));
}
