import { assert } from '../base/assert.ts';
import { emptyBytes } from '../base/bytes.ts';
import { err, ok } from '../base/result.ts';
import type { Result } from '../base/result.ts';
import { EntryList } from './entry-list.ts';
import { noMember } from './types.ts';
import type { ConfState, Entry, HardState, Index, Snapshot, Term } from './types.ts';

/**
 * `compacted` means that a snapshot has replaced the requested entries. `unavailable` means that the data
 * does not exist or is temporarily unavailable.
 */
export type StorageError = 'compacted' | 'unavailable';

/** A fixed estimate of an entry's encoding overhead, used for the size limits. */
const entryOverheadBytes = 16;

export function entryBytes(entry: Entry): number {
  return entry.data.length + entryOverheadBytes;
}

/**
 * Returns how many of `entries[from..to)` fit into `maxBytes`. The first always fits, so that an oversized
 * entry makes progress.
 */
export function countWithin(entries: readonly Entry[], from: number, to: number, maxBytes: number): number {
  let bytes = 0;
  for (let i = from; i < to; i++) {
    bytes += entryBytes(entries[i]!);
    if (bytes > maxBytes) return Math.max(1, i - from);
  }
  return to - from;
}

/**
 * Raft's read-only view of the stable log. Reads are synchronous, so the driver keeps the tail of the log in
 * memory (see MemoryStorage). The driver chooses the on-disk format.
 */
export interface Storage {
  /** Returns the last durable hard state, and the configuration as of the driver's `applied` index. */
  initialState(): { readonly hardState: HardState; readonly confState: ConfState };
  /**
   * Returns the entries in [lo, hi), limited to `maxBytes` but at least one. The caller must not mutate them.
   */
  entries(lo: Index, hi: Index, maxBytes: number): Result<readonly Entry[], StorageError>;
  /**
   * Returns the term of an entry in [firstIndex - 1, lastIndex]. The term before the first entry is retained
   * for log matching.
   */
  term(index: Index): Result<Term, StorageError>;
  firstIndex(): Index;
  lastIndex(): Index;
  /**
   * Returns the latest snapshot, or `unavailable` while one is being created, in which case Raft retries
   * later.
   */
  snapshot(): Result<Snapshot, 'unavailable'>;
}

export const emptyConfState: ConfState = { voters: [], learners: [] };
export const emptySnapshot: Snapshot = {
  metadata: { index: 0 as Index, term: 0 as Term, confState: emptyConfState },
  data: emptyBytes,
};

/** The index of `bootstrapSnapshot`. The first leader's first entry follows it. */
export const bootstrapIndex = 1 as Index;

/**
 * Returns the snapshot that every initial member of a cluster starts from: the initial configuration, at an
 * index that precedes the log. A member that joins later starts from `emptySnapshot`, matches no entry, and
 * is sent a snapshot. If the configuration were at index 0, that member would replay the log without ever
 * learning the initial members.
 */
export function bootstrapSnapshot(confState: ConfState, data: Uint8Array = emptyBytes): Snapshot {
  return { metadata: { index: bootstrapIndex, term: 0 as Term, confState }, data };
}

/**
 * An in-memory Storage. It holds the whole log in tests, and the tail of the write-ahead log in a real
 * member.
 */
export class MemoryStorage implements Storage {
  #hardState: HardState = { term: 0 as Term, vote: noMember, commit: 0 as Index };
  #confState: ConfState;
  #snapshot: Snapshot;
  /** Index and term of the entry before the first one. */
  #compactedIndex: Index;
  #compactedTerm: Term;
  #entries: EntryList;

  /**
   * Starts from the latest snapshot: `bootstrapSnapshot` for an initial member, or `emptySnapshot` for a
   * joining one.
   */
  constructor(snapshot: Snapshot = emptySnapshot) {
    this.#snapshot = snapshot;
    this.#confState = snapshot.metadata.confState;
    this.#compactedIndex = snapshot.metadata.index;
    this.#compactedTerm = snapshot.metadata.term;
    this.#entries = new EntryList(snapshot.metadata.index + 1);
  }

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return { hardState: this.#hardState, confState: this.#confState };
  }

  entries(lo: Index, hi: Index, maxBytes: number): Result<readonly Entry[], StorageError> {
    if (lo <= this.#compactedIndex) return err('compacted');
    if (hi > this.lastIndex() + 1) return err('unavailable');
    const entries: Entry[] = [];
    for (let index: number = lo, bytes = 0; index < hi; index++) {
      const entry = this.#entries.at(index);
      bytes += entryBytes(entry);
      if (bytes > maxBytes && index > lo) break;
      entries.push(entry);
    }
    return ok(entries);
  }

  term(index: Index): Result<Term, StorageError> {
    if (index === this.#compactedIndex) return ok(this.#compactedTerm);
    if (index < this.#compactedIndex) return err('compacted');
    return index > this.lastIndex() ? err('unavailable') : ok(this.#entries.at(index).term);
  }

  firstIndex(): Index {
    return (this.#compactedIndex + 1) as Index;
  }

  lastIndex(): Index {
    return this.#entries.lastIndex;
  }

  snapshot(): Result<Snapshot, 'unavailable'> {
    return ok(this.#snapshot);
  }

  setHardState(hardState: HardState): void {
    this.#hardState = hardState;
  }

  /** Sets the configuration as of the applied index, for a driver that stores it with its state machine. */
  setConfState(confState: ConfState): void {
    this.#confState = confState;
  }

  /** Appends entries, replacing any from `entries[0].index` on. The entries must not leave a gap. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const keep = first.index - this.#compactedIndex - 1;
    if (keep < 0) {
      // Skip the entries that a snapshot already covers.
      this.append(entries.slice(-keep));
      return;
    }
    const last = this.lastIndex();
    assert(first.index <= last + 1, () => `gap: log ends at ${last}, got ${first.index}`);
    if (first.index <= last) this.#entries.dropFrom(first.index);
    for (const entry of entries) this.#entries.push(entry);
  }

  /**
   * Replaces the log with a snapshot received from the leader. Ignores a snapshot that is not newer than the
   * current one.
   */
  applySnapshot(snapshot: Snapshot): void {
    const { index, term, confState } = snapshot.metadata;
    if (index <= this.#snapshot.metadata.index) return;
    this.#snapshot = snapshot;
    this.#confState = confState;
    this.#compactedIndex = index;
    this.#compactedTerm = term;
    this.#entries = new EntryList(index + 1);
  }

  /** Records a snapshot of the state machine at an applied `index`. The entries remain until `compact`. */
  createSnapshot(index: Index, confState: ConfState, data: Uint8Array): Snapshot {
    assert(index >= this.#snapshot.metadata.index, () => `snapshot ${index} is older than the newest`);
    const term = this.term(index);
    assert(term.ok, () => `no term for snapshot index ${index}`);
    this.#snapshot = { metadata: { index, term: term.value, confState }, data };
    return this.#snapshot;
  }

  /** Discards the entries up to and including `index`, which a snapshot must cover. */
  compact(index: Index): void {
    if (index <= this.#compactedIndex) return;
    assert(index <= this.#snapshot.metadata.index, () => `compact ${index} is not covered by a snapshot`);
    const term = this.term(index);
    assert(term.ok, () => `compact ${index} is beyond the log`);
    this.#entries.dropBefore(index + 1);
    this.#compactedIndex = index;
    this.#compactedTerm = term.value;
  }
}
