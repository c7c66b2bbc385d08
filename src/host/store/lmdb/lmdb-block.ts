import { crc32 } from 'node:zlib';

import { assert } from '../../../base/assert.ts';

/** A record and its revision, as stored in a block. */
export interface RevisionRecord {
  readonly main: number;
  readonly sub: number;
  readonly record: Uint8Array;
}

/**
 * The target block size. With LMDB's 24-byte header it fills two 4096-byte pages; docs/design/storage.md
 * discusses the choice. A larger record gets its own block.
 */
const blockBytes = 8160;

/** The per-record overhead in a block. */
const entryBytes = 16;
const headerBytes = 8;

/**
 * Packs consecutive records into blocks. Each block is one LMDB value, so about two dozen records share
 * LMDB's per-value cost. All integers are little-endian.
 *
 *   block: crc u32 | count u32 | count entries | contents
 *   entry: main f64 | sub u32 | end u32 (the offset at which the record's contents end)
 *
 * `crc` is the CRC-32 of the rest of the block, because LMDB has no checksums.
 */
export function encodeBlocks(records: readonly RevisionRecord[]): Uint8Array[] {
  const blocks: Uint8Array[] = [];
  let start = 0;
  let length = headerBytes;
  for (const [i, { record }] of records.entries()) {
    const more = entryBytes + record.length;
    if (i > start && length + more > blockBytes) {
      blocks.push(encodeBlock(records, start, i, length));
      start = i;
      length = headerBytes;
    }
    length += more;
  }
  if (records.length > start) blocks.push(encodeBlock(records, start, records.length, length));
  return blocks;
}

function encodeBlock(
  records: readonly RevisionRecord[],
  start: number,
  end: number,
  length: number,
): Uint8Array {
  // Allocate a separate buffer, because a slice of a pool would retain the whole pool.
  const bytes = new Uint8Array(length);
  const view = new DataView(bytes.buffer);
  view.setUint32(4, end - start, true);
  let entry = headerBytes;
  let at = headerBytes + (end - start) * entryBytes;
  for (let i = start; i < end; i++) {
    const { main, sub, record } = records[i]!;
    bytes.set(record, at);
    at += record.length;
    view.setFloat64(entry, main, true);
    view.setUint32(entry + 8, sub, true);
    view.setUint32(entry + 12, at, true);
    entry += entryBytes;
  }
  assert(at === length, 'block length must match its contents');
  view.setUint32(0, crc32(bytes.subarray(4)), true);
  return bytes;
}

/** The slab size, which is the most memory that one retained record can pin. */
const slabBytes = 8192;
let slab = new ArrayBuffer(slabBytes);
let slabUsed = 0;

/** Reads a block. */
export class BlockReader {
  readonly bytes: Uint8Array;
  readonly #view: DataView;

  constructor(bytes: Uint8Array) {
    // Avoid Buffer, whose `slice` does not copy.
    this.bytes = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  get count(): number {
    return this.#view.getUint32(4, true);
  }

  /** Verifies the checksum, which reads the whole block. `length` is its size, if the buffer is larger. */
  isIntact(length = this.bytes.length): boolean {
    return length >= headerBytes && crc32(this.bytes.subarray(4, length)) === this.#view.getUint32(0, true);
  }

  main(i: number): number {
    return this.#view.getFloat64(headerBytes + i * entryBytes, true);
  }

  sub(i: number): number {
    return this.#view.getUint32(headerBytes + i * entryBytes + 8, true);
  }

  /** Returns a view of record `i`. */
  record(i: number): Uint8Array {
    return this.bytes.subarray(this.start(i), this.end(i));
  }

  /**
   * Copies record `i` into a shared slab. Allocating an ArrayBuffer per record would double the cost of a
   * read.
   */
  copy(i: number): Uint8Array {
    const start = this.start(i);
    const end = this.end(i);
    const length = end - start;
    if (length > slabBytes / 4) return this.bytes.slice(start, end);
    if (slabUsed + length > slabBytes) {
      slab = new ArrayBuffer(slabBytes);
      slabUsed = 0;
    }
    const copy = new Uint8Array(slab, slabUsed, length);
    slabUsed += length;
    copy.set(this.bytes.subarray(start, end));
    return copy;
  }

  recordLength(i: number): number {
    return this.end(i) - this.start(i);
  }

  /** Returns the position of the first record at or after the revision, or `count` if there is none. */
  search(main: number, sub: number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const at = this.main(middle);
      if (at < main || (at === main && this.sub(middle) < sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the position of the record, or undefined if it is not in the block. */
  find(main: number, sub: number): number | undefined {
    // This guess is right if every revision has one change and no record was deleted.
    const guess = main - this.main(0);
    if (guess < this.count && this.main(guess) === main && this.sub(guess) === sub) return guess;
    const i = this.search(main, sub);
    return i < this.count && this.main(i) === main && this.sub(i) === sub ? i : undefined;
  }

  /** Returns the offset in `bytes` at which record `i` starts. */
  start(i: number): number {
    return i === 0 ? headerBytes + this.count * entryBytes : this.end(i - 1);
  }

  end(i: number): number {
    return this.#view.getUint32(headerBytes + i * entryBytes + 12, true);
  }
}
