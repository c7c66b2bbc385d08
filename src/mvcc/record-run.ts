import { emptyBytes } from '../base/bytes.ts';
import { putVarint, varintBytes } from '../base/protobuf.ts';
import { decodeKey } from './key-value-codec.ts';
import type { RangeRecords, RangeRuns } from './types.ts';

/** The tag of RangeResponse.kvs: field 2, length-delimited. */
const kvsTag = 2 * 8 + 2;

/**
 * The newest records of consecutive keys, encoded as the `kvs` field of a RangeResponse. A range response is
 * assembled from a few runs, with no work per key. The bytes never change, and a newer record makes the run
 * stale.
 */
export class RecordRun<History> {
  bytes: Uint8Array;
  histories: readonly History[];
  /** The end offset of each record. */
  readonly #ends: readonly number[];
  /** Whether every record is still the newest of its key. */
  isFresh = true;
  /** The cache's reference bit: whether the run was read since the last eviction pass. */
  isUsed = false;
  /** The number of histories that refer to this run, because their record in it is still their newest. */
  referrers: number;

  constructor(bytes: Uint8Array, ends: readonly number[], histories: readonly History[]) {
    this.bytes = bytes;
    this.#ends = ends;
    this.histories = histories;
    this.referrers = histories.length;
  }

  /** Frees the run's contents, because a leaf may still refer to the run itself. */
  release(): void {
    this.isFresh = false;
    this.bytes = emptyBytes;
    this.histories = [];
  }

  /** Returns the bytes of records [from, to). */
  part(from: number, to: number): Uint8Array {
    if (from === 0 && to === this.#ends.length) return this.bytes;
    return this.bytes.subarray(this.startOf(from), this.startOf(to));
  }

  /** Returns the offset of record `i`, including its tag and length. */
  startOf(i: number): number {
    return i === 0 ? 0 : this.#ends[i - 1]!;
  }

  /** Returns record `i` without its tag and length. */
  record(i: number): Uint8Array {
    let start = this.startOf(i) + 1;
    while (this.bytes[start++]! >= 0x80);
    return this.bytes.subarray(start, this.#ends[i]!);
  }

  /** Returns the index of a history's record, trying `guess` first. */
  indexOf(history: History, guess: number): number {
    return this.histories[guess] === history ? guess : this.histories.indexOf(history);
  }
}

/** Builds a run from new records and from parts of older runs. */
export class RunBuilder {
  readonly #ends: number[] = [];
  readonly #pieces: { readonly bytes: Uint8Array; start: number; end: number; readonly isRecord: boolean }[] =
    [];
  #length = 0;

  /** The encoded size of the records added so far, in bytes. */
  get length(): number {
    return this.#length;
  }

  addRecord(record: Uint8Array): void {
    this.#pieces.push({ bytes: record, start: 0, end: record.length, isRecord: true });
    this.#added(1 + varintBytes(record.length) + record.length);
  }

  /** Adds record `i` of `run`. */
  addFrom(run: RecordRun<unknown>, i: number): void {
    const { bytes } = run;
    const start = run.startOf(i);
    const end = run.startOf(i + 1);
    const last = this.#pieces.at(-1);
    if (last !== undefined && last.bytes === bytes && last.end === start) last.end = end;
    else this.#pieces.push({ bytes, start, end, isRecord: false });
    this.#added(end - start);
  }

  #added(length: number): void {
    this.#length += length;
    this.#ends.push(this.#length);
  }

  /** Returns the encoded records. */
  finish(): Uint8Array {
    const bytes = new Uint8Array(this.#length);
    let at = 0;
    for (const { bytes: from, start, end, isRecord } of this.#pieces) {
      if (isRecord) {
        bytes[at] = kvsTag;
        at = putVarint(bytes, at + 1, end);
      }
      bytes.set(start === 0 && end === from.length ? from : from.subarray(start, end), at);
      at += end - start;
    }
    return bytes;
  }

  finishRun<History>(histories: readonly History[]): RecordRun<History> {
    return new RecordRun(this.finish(), this.#ends, histories);
  }
}

/** Converts individual records to a single run. */
export function asRuns({ records, count, more }: RangeRecords): RangeRuns {
  const builder = new RunBuilder();
  for (const record of records) builder.addRecord(record);
  const bytes = builder.finish();
  const last = records.at(-1);
  return {
    runs: [bytes],
    length: bytes.length,
    kvCount: records.length,
    lastKey: last === undefined ? '' : decodeKey(last),
    count,
    more,
  };
}
