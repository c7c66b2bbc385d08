import { assert } from '../base/assert.ts';
import { defineLimit } from '../base/limits.ts';
import type { KeyHistory, LeafCursor } from './key-index.ts';
import { RecordRun, RunBuilder } from './record-run.ts';

/**
 * The memory overhead of a cached record or run, for its entry, typed array and buffer, and of each record
 * within a run.
 */
const overheadBytes = 300;
const overheadBytesInRun = 24;
/** The maximum number of records or runs examined per eviction. The next eviction continues from there. */
const evictionStepsMax = defineLimit('mvcc.eviction-steps', 256, [1, 8]);
/** The maximum size of a run. For larger records, the cost of copying outweighs the benefit. */
const runBytesMax = defineLimit('mvcc.cached-run-bytes', 512 * 1024, [64, 4096]);
/** A run is built if a range read needs at least this fraction (1 in N) of a leaf's records. */
const runPartMin = 4;

/** Marks a leaf whose records are too large for a run. */
const tooLong = Symbol('too long');

/** A cached value, which is a member of a circular list. */
class Entry<T> {
  previous: Entry<T> = this;
  next: Entry<T> = this;
  /** The reference bit: whether the value was read since the clock hand last passed it. */
  isUsed = false;
  readonly value: T;
  readonly bytes: number;

  constructor(value: T, bytes: number) {
    this.value = value;
    this.bytes = bytes;
  }
}

/** The entries of one kind, in the order in which the clock hand visits them. */
class Clock<T> {
  bytes = 0;
  #hand: Entry<T> | undefined;

  /** Adds an entry, which the hand visits last. */
  add(value: T, bytes: number): Entry<T> {
    const entry = new Entry(value, bytes);
    const hand = (this.#hand ??= entry);
    entry.previous = hand.previous;
    entry.next = hand;
    hand.previous.next = entry;
    hand.previous = entry;
    this.bytes += bytes;
    return entry;
  }

  remove(entry: Entry<T>): void {
    if (this.#hand === entry) this.#hand = entry.next === entry ? undefined : entry.next;
    entry.previous.next = entry.next;
    entry.next.previous = entry.previous;
    entry.previous = entry.next = entry;
    this.bytes -= entry.bytes;
  }

  /** Moves the hand past one entry. Returns that entry if it was not used since the last pass. */
  advance(): Entry<T> | undefined {
    const entry = this.#hand;
    this.#hand = entry?.next;
    if (entry?.isUsed !== true) return entry;
    entry.isUsed = false;
    return undefined;
  }
}

interface SingleRecord {
  readonly main: number;
  readonly sub: number;
  readonly record: Uint8Array;
}

/**
 * Caches the encoded newest records of recently read keys, so that repeated reads do not touch the backend.
 *
 * A record that was read alone is stored in a map. Records read by a range are stored as one run per leaf of
 * the key index, in the leaf's note. Both are identified by revision, so the cache cannot return an outdated
 * record. This class tracks the total size, and evicts with the clock algorithm, using one hand for single
 * records and one for runs.
 */
export class RecordCache {
  readonly #bytesMax: number;
  /** The single records, by `slotOf` their revision. A record replaces another one with the same slot. */
  readonly #slots = new Map<number, Entry<SingleRecord>>();
  readonly #records = new Clock<SingleRecord>();
  readonly #runs = new Clock<RecordRun>();

  constructor(bytesMax: number) {
    assert(bytesMax >= 0, 'cache size must not be negative');
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#records.bytes + this.#runs.bytes;
  }

  /** Returns the newest record of `history`, if it is cached. */
  get(history: KeyHistory): Uint8Array | undefined {
    const at = history.length - 1;
    const main = history.mainAt(at);
    const sub = history.subAt(at);
    const single = this.#single(main, sub);
    if (single !== undefined) {
      single.isUsed = true;
      return single.value.record;
    }
    const run = runOf(history.leaf.rows.note);
    const i = run?.value.indexOf(main, sub, history.row) ?? -1;
    if (run === undefined || i < 0) return undefined;
    run.isUsed = true;
    return run.value.record(i);
  }

  /**
   * Caches a copy of `record`, the newest of `history`, and returns it. A very large record is returned
   * uncached.
   */
  add(history: KeyHistory, record: Uint8Array): Uint8Array {
    const size = record.length + overheadBytes;
    if (size > this.#bytesMax / 4) return record;
    const { main, sub } = history.change(history.length - 1);
    const slot = slotOf(main, sub);
    this.#removeSingle(this.#slots.get(slot));
    const copy = record.slice();
    this.#slots.set(slot, this.#records.add({ main, sub, record: copy }, size));
    this.#evict();
    return copy;
  }

  /**
   * Returns the run of a leaf, building it if the range up to `to` covers enough of the leaf. `read` loads
   * the newest record of an uncached key. Returns undefined if the caller must read the records one by one.
   */
  run(leaf: LeafCursor, to: number, read: (history: KeyHistory) => Uint8Array): RecordRun | undefined {
    const { rows } = leaf;
    const old = runOf(rows.note);
    if (rows.isNoteCurrent) {
      if (rows.note === tooLong) return undefined;
      if (old !== undefined) {
        old.isUsed = true;
        return old.value;
      }
    }
    if ((to - leaf.from) * runPartMin < leaf.length) return undefined;
    const run = this.#buildRun(leaf, old, read);
    rows.isNoteCurrent = true;
    if (run === undefined) {
      rows.note = tooLong;
      return undefined;
    }
    const entry = this.#runs.add(run, overheadBytes + run.bytes.length + run.length * overheadBytesInRun);
    rows.note = entry;
    this.#evict(entry);
    return run;
  }

  /** Frees the cached record that the newest change of `history` superseded. */
  dropSuperseded(history: KeyHistory): void {
    const at = history.length - 2;
    if (at < 0 || this.bytes === 0) return;
    const main = history.mainAt(at);
    const sub = history.subAt(at);
    this.#removeSingle(this.#single(main, sub));
    const run = runOf(history.leaf.rows.note);
    if (run !== undefined && run.value.indexOf(main, sub, history.row) >= 0) this.#leaveRun(run, 1);
  }

  /** Builds a run, and takes its records out of `old` and the single records. */
  #buildRun(
    leaf: LeafCursor,
    old: Entry<RecordRun> | undefined,
    read: (history: KeyHistory) => Uint8Array,
  ): RecordRun | undefined {
    const builder = new RunBuilder();
    const revisions: number[] = [];
    const singles: Entry<SingleRecord>[] = [];
    let copied = 0;
    let guess = 0;
    for (let i = 0; i < leaf.length; i++) {
      const history = leaf.history(i);
      const { main, sub } = history.change(history.length - 1);
      revisions.push(main, sub);
      const inOld = old?.value.indexOf(main, sub, guess) ?? -1;
      if (old !== undefined && inOld >= 0) {
        builder.addFrom(old.value, inOld);
        copied++;
        guess = inOld + 1;
      } else {
        const single = this.#single(main, sub);
        builder.addRecord(single?.value.record ?? read(history));
        if (single !== undefined) singles.push(single);
      }
      if (builder.length > Math.min(runBytesMax.value, this.#bytesMax / 4)) return undefined;
    }
    for (const single of singles) this.#removeSingle(single);
    if (old !== undefined) this.#leaveRun(old, copied);
    return builder.finishRun(revisions);
  }

  #single(main: number, sub: number): Entry<SingleRecord> | undefined {
    const entry = this.#slots.get(slotOf(main, sub));
    return entry?.value.main === main && entry.value.sub === sub ? entry : undefined;
  }

  #removeSingle(entry: Entry<SingleRecord> | undefined): void {
    if (entry === undefined) return;
    this.#slots.delete(slotOf(entry.value.main, entry.value.sub));
    this.#records.remove(entry);
  }

  #leaveRun(run: Entry<RecordRun>, records: number): void {
    run.value.liveCount -= records;
    if (run.value.liveCount <= 0) this.#removeRun(run);
  }

  #removeRun(run: Entry<RecordRun>): void {
    this.#runs.remove(run);
    run.value.release();
  }

  /** Evicts from whichever of runs and single records takes more space. The caller still needs `kept`. */
  #evict(kept?: Entry<RecordRun>): void {
    for (let steps = 0; this.bytes > this.#bytesMax && steps < evictionStepsMax.value; steps++) {
      if (this.#runs.bytes <= this.#records.bytes) {
        this.#removeSingle(this.#records.advance());
        continue;
      }
      const run = this.#runs.advance();
      if (run !== undefined && run !== kept) this.#removeRun(run);
    }
  }
}

/** Returns the run in a leaf's note, unless there is none or it was evicted. */
function runOf(note: unknown): Entry<RecordRun> | undefined {
  return note instanceof Entry && note.value instanceof RecordRun && note.value.length > 0
    ? (note as Entry<RecordRun>)
    : undefined;
}

/** Hashes a revision to a small integer, which is the fastest kind of key for a Map. */
function slotOf(main: number, sub: number): number {
  return (main ^ Math.imul(sub, 0x9e3779b1)) & 0x3fffffff;
}
