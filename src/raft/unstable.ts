import { assert } from '../base/assert.ts';
import { none } from '../base/lists.ts';
import type { Entry, Index, Snapshot, Term } from './types.ts';

/**
 * The log entries and the received snapshot that the driver has not reported as durable yet. `entries[i]` has
 * index `offset + i`, and everything below `offset` is in Storage or in `snapshot`. Data that was handed out
 * for writing is in progress, and is not handed out again.
 */
export class Unstable {
  #offset: Index;
  #entries: Entry[] = [];
  #snapshot: Snapshot | undefined;
  /** Entries below this index are being written. Invariant: offset ≤ offsetInProgress ≤ offset + length. */
  #offsetInProgress: Index;
  #snapshotInProgress = false;

  constructor(offset: Index) {
    this.#offset = offset;
    this.#offsetInProgress = offset;
  }

  get hasNext(): boolean {
    const next = this.#snapshot !== undefined && !this.#snapshotInProgress;
    return next || this.#offsetInProgress < this.#offset + this.#entries.length;
  }

  /** Returns a copy of the entries that are not yet being written. */
  nextEntries(): readonly Entry[] {
    const from = this.#offsetInProgress - this.#offset;
    return from === this.#entries.length ? none : this.#entries.slice(from);
  }

  nextSnapshot(): Snapshot | undefined {
    return this.#snapshotInProgress ? undefined : this.#snapshot;
  }

  acceptInProgress(): void {
    this.#offsetInProgress = (this.#offset + this.#entries.length) as Index;
    this.#snapshotInProgress = this.#snapshot !== undefined;
  }

  get offset(): Index {
    return this.#offset;
  }

  get length(): number {
    return this.#entries.length;
  }

  get snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** The underlying array. Callers must not retain it. */
  get entries(): readonly Entry[] {
    return this.#entries;
  }

  term(index: Index): Term | undefined {
    if (index >= this.#offset) return this.#entries[index - this.#offset]?.term;
    return this.#snapshot?.metadata.index === index ? this.#snapshot.metadata.term : undefined;
  }

  truncateAndAppend(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const keep = first.index - this.#offset;
    assert(keep <= this.#entries.length, () => `gap: unstable log ends before ${first.index}`);
    // The replacement entries must be written even if a write of the replaced ones is in progress.
    if (first.index < this.#offsetInProgress) this.#offsetInProgress = first.index;
    if (keep <= 0) {
      this.#offset = first.index;
      this.#entries = entries.slice();
      return;
    }
    if (keep < this.#entries.length) this.#entries.length = keep;
    for (const entry of entries) this.#entries.push(entry);
  }

  restore(snapshot: Snapshot): void {
    this.#offset = (snapshot.metadata.index + 1) as Index;
    this.#entries = [];
    this.#offsetInProgress = this.#offset;
    this.#snapshot = snapshot;
    this.#snapshotInProgress = false;
  }

  /**
   * Marks the entries up to (index, term) as durable. Has no effect if another leader has replaced them
   * since.
   */
  stableTo(index: Index, term: Term): void {
    if (index < this.#offset || this.term(index) !== term) return;
    const count = index - this.#offset + 1;
    this.#entries = count === this.#entries.length ? [] : this.#entries.slice(count);
    this.#offset = (index + 1) as Index;
    if (this.#offsetInProgress < this.#offset) this.#offsetInProgress = this.#offset;
  }

  stableSnapshotTo(index: Index): void {
    if (this.#snapshot?.metadata.index !== index) return;
    this.#snapshot = undefined;
    this.#snapshotInProgress = false;
  }
}
