import { assert } from '../base/assert.ts';
import { defineLimit } from '../base/limits.ts';
import type { Entry, Index, Term } from './types.ts';

/** Entries are packed in runs of this length. As many newer ones stay objects, because Raft still reads them. */
const runLength = defineLimit('raft.packed-entries', 128, [1, 8]);
/** Larger entries are not packed, because copying their data would cost more than their objects do. */
const meanBytesMax = 1024;

/** Consecutive normal entries of one term, without an object for each. */
interface PackedRun {
  readonly first: number;
  readonly term: Term;
  readonly data: Uint8Array;
  /** The offset in `data` of each entry, followed by the end of the last one. */
  readonly offsets: Uint32Array;
}

type Run = PackedRun | { readonly first: number; readonly entries: readonly Entry[] };

/**
 * The consecutive entries of a log in memory. A member retains thousands of applied entries, but reads them only
 * for a slow follower. As objects they would all reach V8's old generation, and each would keep the buffer alive in
 * which it arrived. The older ones are therefore copied into a few arrays while their objects are still young.
 */
export class EntryList {
  /** The older entries. The first run may still include dropped ones. */
  #runs: Run[] = [];
  #recent: Entry[] = [];
  /** The index of `#recent[0]`. */
  #recentFirst: number;
  /** The lowest index that has not been released. */
  #first: number;

  /** Creates an empty list whose first entry will have the index `first`. */
  constructor(first: number) {
    this.#recentFirst = first;
    this.#first = first;
  }

  get lastIndex(): Index {
    return (this.#recentFirst + this.#recent.length - 1) as Index;
  }

  at(index: number): Entry {
    assert(index >= this.#first, 'the entry has been released');
    assert(index <= this.lastIndex, 'the entry is beyond the list');
    return this.#read(index);
  }

  #read(index: number): Entry {
    if (index >= this.#recentFirst) return this.#recent[index - this.#recentFirst]!;
    const run = this.#runs[this.#runPosition(index)]!;
    const at = index - run.first;
    if ('entries' in run) return run.entries[at]!;
    const data = run.data.subarray(run.offsets[at], run.offsets[at + 1]);
    return { index: index as Index, term: run.term, type: 'normal', data };
  }

  push(entry: Entry): void {
    if (this.#recent.push(entry) >= 2 * runLength.value) this.#addRun();
  }

  /** Removes the entries from `index` on. */
  dropFrom(index: number): void {
    if (index < this.#recentFirst) {
      const position = this.#runPosition(index);
      const { first } = this.#runs[position]!;
      this.#recent = Array.from({ length: index - first }, (_, i) => this.#read(first + i));
      this.#recentFirst = first;
      this.#runs.length = position;
    } else this.#recent.length = index - this.#recentFirst;
  }

  /** Releases the entries before `index`, which must not be read again. */
  dropBefore(index: number): void {
    this.#first = index;
    if (index < this.#recentFirst) {
      this.#runs = this.#runs.slice(this.#runPosition(index));
      return;
    }
    this.#runs = [];
    this.#recent = this.#recent.slice(index - this.#recentFirst);
    this.#recentFirst = index;
  }

  #addRun(): void {
    const entries = this.#recent.splice(0, runLength.value);
    this.#runs.push(packRun(entries) ?? { first: this.#recentFirst, entries });
    this.#recentFirst += entries.length;
  }

  /** Returns the position of the last run that starts at or before `index`. */
  #runPosition(index: number): number {
    let low = 0;
    let high = this.#runs.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#runs[middle]!.first <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** Returns undefined for entries that are large, or that differ in their term or type. */
function packRun(entries: readonly Entry[]): PackedRun | undefined {
  const { index: first, term } = entries[0]!;
  let bytes = 0;
  for (const entry of entries) {
    if (entry.term !== term || entry.type !== 'normal') return undefined;
    bytes += entry.data.length;
  }
  if (bytes > meanBytesMax * entries.length) return undefined;
  const data = new Uint8Array(bytes);
  const offsets = new Uint32Array(entries.length + 1);
  for (let i = 0; i < entries.length; i++) {
    data.set(entries[i]!.data, offsets[i]);
    offsets[i + 1] = offsets[i]! + entries[i]!.data.length;
  }
  return { first, term, data, offsets };
}
