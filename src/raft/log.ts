import { assert } from '../base/assert.ts';
import { ok } from '../base/result.ts';
import type { Result } from '../base/result.ts';
import { countWithin, entryBytes } from './storage.ts';
import type { Storage, StorageError } from './storage.ts';
import type { Entry, Index, Snapshot, Term } from './types.ts';
import { Unstable } from './unstable.ts';

/**
 * The replicated log: the stable entries in Storage, followed by the unstable ones.
 *
 *   firstIndex ……… applied ≤ applying ≤ committed ≤ lastIndex
 *   [ Storage …………………………… | Unstable …… ]
 */
export class RaftLog {
  readonly #storage: Storage;
  readonly #unstable: Unstable;
  #committed: Index;
  #applied: Index;
  /** The last index handed out to be applied. */
  #applying: Index;

  constructor(storage: Storage, committed: Index, applied: Index) {
    const compacted = (storage.firstIndex() - 1) as Index;
    this.#storage = storage;
    this.#unstable = new Unstable((storage.lastIndex() + 1) as Index);
    // A snapshot can be ahead of the hard state that was saved before it.
    this.#committed = Math.max(committed, compacted, applied) as Index;
    this.#applied = Math.max(applied, compacted) as Index;
    this.#applying = this.#applied;
    assert(this.#committed <= storage.lastIndex(), () => `commit ${committed} is beyond the stored log`);
  }

  get committed(): Index {
    return this.#committed;
  }

  get applied(): Index {
    return this.#applied;
  }

  /**
   * The last index that the driver reported as durable. A pending snapshot is counted as if it were durable.
   */
  get stableIndex(): Index {
    return (this.#unstable.offset - 1) as Index;
  }

  get pendingSnapshot(): Snapshot | undefined {
    return this.#unstable.snapshot;
  }

  get firstIndex(): Index {
    const snapshot = this.#unstable.snapshot;
    return snapshot === undefined ? this.#storage.firstIndex() : ((snapshot.metadata.index + 1) as Index);
  }

  get lastIndex(): Index {
    // From `offset` on, only the unstable log counts, because Storage may still hold a truncated tail.
    return (this.#unstable.offset + this.#unstable.length - 1) as Index;
  }

  get lastTerm(): Term {
    const term = this.termAt(this.lastIndex);
    assert(term !== undefined, 'the last entry must have a term');
    return term;
  }

  /** Returns the term at `index`, or undefined if the index is compacted or beyond the end of the log. */
  termAt(index: Index): Term | undefined {
    if (index > this.lastIndex || index < this.firstIndex - 1) return undefined;
    const unstable = this.#unstable.term(index);
    if (unstable !== undefined) return unstable;
    const stored = this.#storage.term(index);
    return stored.ok ? stored.value : undefined;
  }

  matches(index: Index, term: Term): boolean {
    return this.termAt(index) === term;
  }

  /** Reports whether a log that ends at (index, term) is at least as up-to-date as this one (Raft §5.4.1). */
  isUpToDate(index: Index, term: Term): boolean {
    const lastTerm = this.lastTerm;
    return term > lastTerm || (term === lastTerm && index >= this.lastIndex);
  }

  /**
   * Returns a shallow copy of the entries in [lo, hi), limited to `maxBytes`. Returns at least one entry if
   * the range is not empty.
   */
  slice(lo: Index, hi: Index, maxBytes: number): Result<readonly Entry[], StorageError> {
    assert(
      lo <= hi && hi <= this.lastIndex + 1,
      () => `slice [${lo}, ${hi}) is out of bounds: last index is ${this.lastIndex}`,
    );
    if (lo === hi) return ok([]);
    const offset = this.#unstable.offset;
    if (lo >= offset) return ok(this.#unstableSlice(lo, hi, maxBytes));
    const stored = this.#storage.entries(lo, Math.min(hi, offset) as Index, maxBytes);
    if (!stored.ok || hi <= offset || lo + stored.value.length < offset) return stored;
    let bytesLeft = maxBytes;
    for (const entry of stored.value) bytesLeft -= entryBytes(entry);
    if (bytesLeft <= 0) return stored;
    return ok(stored.value.concat(this.#unstableSlice(offset, hi, bytesLeft)));
  }

  #unstableSlice(lo: Index, hi: Index, maxBytes: number): Entry[] {
    const { entries, offset } = this.#unstable;
    const from = lo - offset;
    return entries.slice(from, from + countWithin(entries, from, hi - offset, maxBytes));
  }

  /** Appends entries, replacing any uncommitted entries at the same indexes. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    assert(first.index > this.#committed, () => `entry ${first.index} would replace a committed one`);
    this.#unstable.truncateAndAppend(entries);
  }

  /**
   * Implements steps 2–5 of AppendEntries (Raft figure 2). Returns the last index now known to match the
   * leader's log, or undefined if the entry before `entries` does not match.
   */
  maybeAppend(index: Index, logTerm: Term, commit: Index, entries: readonly Entry[]): Index | undefined {
    if (!this.matches(index, logTerm)) return undefined;
    const lastNew = (index + entries.length) as Index;
    // Truncate only on a conflict, so that a stale MsgApp cannot remove entries that a newer one appended
    // (§5.3).
    const from = entries.findIndex((entry) => !this.matches(entry.index, entry.term));
    if (from >= 0) this.append(from === 0 ? entries : entries.slice(from));
    this.commitTo(Math.min(commit, lastNew) as Index);
    return lastNew;
  }

  /**
   * Returns the largest index ≤ `index` whose term is ≤ `term`, along with that term (0 if compacted). All
   * later entries conflict with the other log, so probing can skip whole terms (§5.3).
   */
  findConflictByTerm(index: Index, term: Term): { readonly index: Index; readonly term: Term } {
    let at = index;
    for (; at > 0; at = (at - 1) as Index) {
      const ours = this.termAt(at);
      if (ours === undefined) return { index: at, term: 0 as Term };
      if (ours <= term) return { index: at, term: ours };
    }
    return { index: 0 as Index, term: 0 as Term };
  }

  commitTo(index: Index): void {
    if (index <= this.#committed) return;
    assert(
      index <= this.lastIndex,
      () =>
        `the leader has committed index ${index}, this member's log ends at ${this.lastIndex} although it had acknowledged more: its disk is an old copy, or was emptied; remove the member from the cluster and add it as a new one`,
    );
    this.#committed = index;
  }

  restore(snapshot: Snapshot): void {
    this.#unstable.restore(snapshot);
    this.#committed = snapshot.metadata.index;
  }

  /** Whether any entries are not durable yet, including those that are being written. */
  get hasUnstableEntries(): boolean {
    return this.#unstable.length > 0;
  }

  /** Whether any entries or a snapshot are waiting to be handed out for writing. */
  get hasNextUnstable(): boolean {
    return this.#unstable.hasNext;
  }

  nextUnstableEntries(): readonly Entry[] {
    return this.#unstable.nextEntries();
  }

  nextUnstableSnapshot(): Snapshot | undefined {
    return this.#unstable.nextSnapshot();
  }

  /** Marks the entries and snapshot returned by the `nextUnstable…` methods as in progress. */
  acceptUnstable(): void {
    this.#unstable.acceptInProgress();
  }

  /**
   * Reports whether committed entries are ready to be applied. A pending snapshot must be applied first. Set
   * `allowUnstable` if the driver writes before it applies, so that an entry can be handed out for both at
   * once.
   */
  hasNextCommitted(allowUnstable: boolean): boolean {
    return this.#applicable(allowUnstable) > this.#applying && this.#unstable.snapshot === undefined;
  }

  #applicable(allowUnstable: boolean): number {
    return allowUnstable ? this.#committed : Math.min(this.#committed, this.#unstable.offset - 1);
  }

  nextCommitted(maxBytes: number, allowUnstable: boolean): readonly Entry[] {
    if (!this.hasNextCommitted(allowUnstable)) return [];
    const end = (this.#applicable(allowUnstable) + 1) as Index;
    const entries = this.slice((this.#applying + 1) as Index, end, maxBytes);
    assert(entries.ok, 'unapplied committed entries must be in the log');
    return entries.value;
  }

  appliedTo(index: Index): void {
    assert(index <= this.#committed, () => `applied ${index} is beyond commit ${this.#committed}`);
    this.#applied = Math.max(this.#applied, index) as Index;
    this.#applying = Math.max(this.#applying, index) as Index;
  }

  /** Marks the entries up to `index` as applying. */
  acceptApplying(index: Index): void {
    this.#applying = Math.max(this.#applying, index) as Index;
  }

  stableTo(index: Index, term: Term): void {
    this.#unstable.stableTo(index, term);
  }

  stableSnapshotTo(index: Index): void {
    this.#unstable.stableSnapshotTo(index);
  }

  /** Returns the snapshot for a member whose next entry is compacted, or undefined if none is available. */
  snapshotToSend(): Snapshot | undefined {
    if (this.#unstable.snapshot !== undefined) return this.#unstable.snapshot;
    const stored = this.#storage.snapshot();
    return stored.ok && stored.value.metadata.index > 0 ? stored.value : undefined;
  }
}
