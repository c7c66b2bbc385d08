import { emptyBytes } from '../base/bytes.ts';
import { putVarint, varintBytes } from '../base/protobuf.ts';
import { decodeKey } from './key-value-codec.ts';
import type { RangeRecords, RangeRuns } from './types.ts';

/** The tag of RangeResponse.kvs: field 2, length-delimited. */
const kvsTag = 2 * 8 + 2;

const none: readonly number[] = [];

/**
 * The newest records of consecutive keys, encoded as the `kvs` field of a RangeResponse. A range response is
 * assembled from a few runs, with no work per key. The bytes never change. Records are identified by their
 * revisions, so those that are still the newest of their keys can be found after others have changed.
 */
export class RecordRun {
  bytes: Uint8Array;
  /** The end offset of each record. */
  #ends: readonly number[];
  /** The main and sub revision of each record, in pairs. */
  #revisions: readonly number[];
  /** The number of records that have not been superseded or copied to a newer run. */
  liveCount: number;

  constructor(bytes: Uint8Array, ends: readonly number[], revisions: readonly number[]) {
    this.bytes = bytes;
    this.#ends = ends;
    this.#revisions = revisions;
    this.liveCount = ends.length;
  }

  /** The number of records, which is 0 after `release`. */
  get length(): number {
    return this.#ends.length;
  }

  /** Frees the run's contents, because a leaf may still refer to the run itself. */
  release(): void {
    this.bytes = emptyBytes;
    this.#ends = this.#revisions = none;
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

  /** Returns the index of the record of a revision, or -1. Tries `guess` first. */
  indexOf(main: number, sub: number, guess: number): number {
    const revisions = this.#revisions;
    if (guess < this.length && revisions[2 * guess] === main && revisions[2 * guess + 1] === sub)
      return guess;
    for (let i = 0; i < revisions.length; i += 2) {
      if (revisions[i] === main && revisions[i + 1] === sub) return i >> 1;
    }
    return -1;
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
  addFrom(run: RecordRun, i: number): void {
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

  /** `revisions` has the main and sub revision of each record, in pairs. */
  finishRun(revisions: readonly number[]): RecordRun {
    return new RecordRun(this.finish(), this.#ends, revisions);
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
