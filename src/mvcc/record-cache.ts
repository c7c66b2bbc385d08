import { assert } from '../base/assert.ts';
import type { LeafCursor } from '../base/ordered-map.ts';
import type { KeyHistory, KeyIndex } from './key-index.ts';
import { unboundedEnd } from './key-range.ts';
import { RecordRun, RunBuilder } from './record-run.ts';
import type { Key } from './types.ts';

/**
 * The memory overhead of a cached record or run, for its typed array and buffer, and of each record within a
 * run.
 */
const overheadBytes = 200;
const overheadBytesInRun = 24;
/** The maximum number of keys or runs examined per eviction. The next eviction continues from there. */
const evictionStepsMax = 256;
/** The maximum size of a run. For larger records, the cost of copying outweighs the benefit. */
const runBytesMax = 512 * 1024;
/** A run is built if a range read needs at least this fraction (1 in N) of a leaf's records. */
const runPartMin = 4;

/** Marks a leaf whose records are too large for a run. */
const tooLong = Symbol('too long');

/**
 * Caches the encoded newest records of recently read keys, so that repeated reads do not touch the backend.
 *
 * A record that was read alone is stored on its key's history. Records read by a range are stored as one run
 * per leaf of the key index, which the leaf and its histories refer to. A record is cached at most once. This
 * class tracks the total size, and evicts with the clock algorithm, using one hand for keys and one for runs.
 */
export class RecordCache {
  readonly #index: KeyIndex;
  readonly #bytesMax: number;
  #recordBytes = 0;
  #hand: Key = '';
  /** The runs, in the order in which the clock hand visits them. */
  readonly #runs = new Set<RecordRun<KeyHistory>>();
  #runBytes = 0;

  constructor(index: KeyIndex, bytesMax: number) {
    assert(bytesMax >= 0, 'cache size must not be negative');
    this.#index = index;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#recordBytes + this.#runBytes;
  }

  get(history: KeyHistory): Uint8Array | undefined {
    const { record, run } = history;
    if (record !== undefined) {
      history.recordUsed = true;
      return record;
    }
    if (run === undefined) return undefined;
    run.isUsed = true;
    return run.record(run.indexOf(history, 0));
  }

  /**
   * Caches a copy of `record`, the newest of `history`, and returns it. A very large record is returned
   * uncached.
   */
  add(history: KeyHistory, record: Uint8Array): Uint8Array {
    const size = record.length + overheadBytes;
    if (size > this.#bytesMax / 4) return record;
    const copy = record.slice();
    history.record = copy;
    history.recordUsed = false;
    this.#recordBytes += size;
    if (this.bytes > this.#bytesMax) this.#evict();
    return copy;
  }

  /**
   * Returns the run of a leaf, building it if the range up to `to` covers enough of the leaf. `read` loads
   * the newest record of an uncached key. Returns undefined if the caller must read the records one by one.
   */
  run(
    leaf: LeafCursor<KeyHistory>,
    to: number,
    read: (history: KeyHistory) => Uint8Array,
  ): RecordRun<KeyHistory> | undefined {
    const { note } = leaf;
    if (note instanceof RecordRun && note.isFresh) {
      note.isUsed = true;
      return note;
    }
    if (note === tooLong || (to - leaf.from) * runPartMin < leaf.values.length) return undefined;
    const run = this.#buildRun(leaf.values, read);
    leaf.note = run ?? tooLong;
    return run;
  }

  /** Invalidates the cached record of a key that was changed or deleted. */
  drop(history: KeyHistory): void {
    const { record, run } = history;
    if (record !== undefined) {
      this.#recordBytes -= record.length + overheadBytes;
      history.record = undefined;
    }
    if (run !== undefined) {
      run.isFresh = false;
      this.#leaveRun(history, run);
    }
  }

  #buildRun(
    histories: readonly KeyHistory[],
    read: (history: KeyHistory) => Uint8Array,
  ): RecordRun<KeyHistory> | undefined {
    const builder = new RunBuilder();
    for (let i = 0; i < histories.length; i++) {
      const history = histories[i]!;
      const { run, record } = history;
      if (run === undefined) builder.addRecord(record ?? read(history));
      else builder.addFrom(run, run.indexOf(history, i));
      if (builder.length > Math.min(runBytesMax, this.#bytesMax / 4)) return undefined;
    }
    const built = builder.finishRun(histories.slice());
    for (const history of histories) {
      this.drop(history);
      history.run = built;
    }
    this.#runs.add(built);
    this.#runBytes += sizeOf(built);
    if (this.bytes > this.#bytesMax) this.#evict();
    return built;
  }

  #leaveRun(history: KeyHistory, run: RecordRun<KeyHistory>): void {
    history.run = undefined;
    run.referrers--;
    if (run.referrers === 0) this.#removeRun(run);
  }

  #removeRun(run: RecordRun<KeyHistory>): void {
    this.#runs.delete(run);
    this.#runBytes -= sizeOf(run);
    run.release();
  }

  /** Evicts from whichever of runs and single records takes more space. */
  #evict(): void {
    if (this.#runBytes > this.#recordBytes) this.#evictRuns();
    else this.#evictRecords();
  }

  #evictRuns(): void {
    let steps = 0;
    for (const run of this.#runs) {
      if (this.bytes <= this.#bytesMax || steps++ === evictionStepsMax) return;
      if (run.isUsed) {
        run.isUsed = false;
        this.#runs.delete(run);
        this.#runs.add(run);
        continue;
      }
      for (const history of run.histories) if (history.run === run) history.run = undefined;
      this.#removeRun(run);
    }
  }

  #evictRecords(): void {
    let cursor = this.#index.existing(this.#hand, unboundedEnd);
    for (let steps = 0; this.bytes > this.#bytesMax && steps < evictionStepsMax; steps++) {
      if (!cursor.next()) {
        if (this.#hand === '') return;
        this.#hand = '';
        cursor = this.#index.existing('', unboundedEnd);
        continue;
      }
      const history = cursor.value;
      const { record } = history;
      this.#hand = `${cursor.key}\0`;
      if (record === undefined) continue;
      if (history.recordUsed) {
        history.recordUsed = false;
        continue;
      }
      this.#recordBytes -= record.length + overheadBytes;
      history.record = undefined;
    }
  }
}

function sizeOf({ bytes, histories }: RecordRun<KeyHistory>): number {
  return overheadBytes + bytes.length + histories.length * overheadBytesInRun;
}
