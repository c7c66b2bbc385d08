import { assert } from '../base/assert.ts';
import { crc32c } from '../base/crc32c.ts';
import { defineLimit } from '../base/limits.ts';

/** A record in the log. The log's owner defines the meaning of `type` and `index`. */
export interface WalRecord {
  /** From 0 to `recordTypeMax`. */
  readonly type: number;
  /** A non-negative safe integer that determines when the record may be released. */
  readonly index: number;
  /** Must not be modified after it is appended. */
  readonly payload: Uint8Array;
}

/** Higher types are reserved for the log itself. */
export const recordTypeMax = 0xffff;

/**
 * The on-disk form of the records of one sync. All integers are little-endian.
 * - frame: length u32, crc u32, previousCrc u32, offset u32, then `length` bytes of records
 * - record: length u32, type u32, index u64, then the payload, zero-padded to a multiple of 8
 *
 * `crc` covers the whole frame except itself. `previousCrc` is the previous frame's, so that a missing or
 * stale frame is detected. `offset` is the frame's own position in the file, so that a search from any point
 * can recognize it.
 */
export interface Frame {
  readonly records: readonly WalRecord[];
  readonly previousCrc: number;
  readonly crc: number;
  /** The offset of the next frame. */
  readonly end: number;
}

/** A record to append. */
export interface WalAppend extends WalRecord {
  /**
   * A prefix for the payload, which is read back as part of it. It saves copying a large payload to prepend a
   * few bytes.
   */
  readonly head?: Uint8Array;
}

export const frameHeaderBytes = 16;
const recordHeaderBytes = 16;
const two32 = 2 ** 32;
/** Larger frames get a temporary buffer of their own. */
const reusedBufferBytesMax = defineLimit('wal.reused-buffer-bytes', 4 * 1024 * 1024, [64, 4096]);

/** Returns the encoded size of a record. */
export function recordBytes(record: WalAppend): number {
  return recordHeaderBytes + padded((record.head?.length ?? 0) + record.payload.length);
}

/** Encodes frames into a reused buffer. */
export class FrameEncoder {
  #buffer = new Uint8Array(64 * 1024);
  #view = new DataView(this.#buffer.buffer);

  /** Encodes a frame for position `offset` of a segment. The bytes are valid until the next call. */
  encode(
    records: readonly WalAppend[],
    offset: number,
    previousCrc: number,
  ): { readonly bytes: Uint8Array; readonly crc: number; readonly end: number } {
    let frameBytes = frameHeaderBytes;
    for (const record of records) frameBytes += recordBytes(record);
    assert(offset + frameBytes < two32, 'segment must be smaller than 4 GiB');
    const { buffer, view } = this.#bufferFor(frameBytes);
    view.setUint32(0, frameBytes - frameHeaderBytes, true);
    view.setUint32(8, previousCrc, true);
    view.setUint32(12, offset, true);
    let at = frameHeaderBytes;
    for (const { type, index, head, payload } of records) {
      const headBytes = head === undefined ? 0 : head.length;
      view.setUint32(at, headBytes + payload.length, true);
      view.setUint32(at + 4, type, true);
      view.setUint32(at + 8, index % two32, true);
      view.setUint32(at + 12, Math.floor(index / two32), true);
      at += recordHeaderBytes;
      if (head !== undefined) buffer.set(head, at);
      buffer.set(payload, at + headBytes);
      at += headBytes + payload.length;
      // Clears the padding, because the buffer still holds earlier frames.
      for (; at % 8 !== 0; at++) buffer[at] = 0;
    }
    const bytes = buffer.subarray(0, frameBytes);
    const crc = checksum(bytes);
    view.setUint32(4, crc, true);
    return { bytes, crc, end: offset + frameBytes };
  }

  #bufferFor(bytes: number): { readonly buffer: Uint8Array; readonly view: DataView } {
    if (bytes > this.#buffer.length) {
      const buffer = new Uint8Array(Math.max(bytes, Math.min(2 * bytes, reusedBufferBytesMax.value)));
      const view = new DataView(buffer.buffer);
      if (bytes > reusedBufferBytesMax.value) return { buffer, view };
      this.#buffer = buffer;
      this.#view = view;
    }
    return { buffer: this.#buffer, view: this.#view };
  }
}

/** Decodes the frame at `offset` of the file `bytes`. Returns undefined if there is no intact frame there. */
export function decodeFrame(bytes: Uint8Array, offset: number): Frame | undefined {
  if (bytes.length - offset < frameHeaderBytes) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(offset + 12, true) !== offset) return undefined;
  const length = view.getUint32(offset, true);
  const end = offset + frameHeaderBytes + length;
  // Frames are never empty, so zeros are not a frame, even at offset 0.
  if (length === 0 || length % 8 !== 0 || end > bytes.length) return undefined;
  const crc = view.getUint32(offset + 4, true);
  if (checksum(bytes.subarray(offset, end)) !== crc) return undefined;
  const records: WalRecord[] = [];
  for (let at = offset + frameHeaderBytes; at < end; at += recordBytes(records.at(-1)!)) {
    const payloadStart = at + recordHeaderBytes;
    const payloadEnd = payloadStart + view.getUint32(at, true);
    if (payloadEnd > end) return undefined;
    records.push({
      type: view.getUint32(at + 4, true),
      index: view.getUint32(at + 8, true) + view.getUint32(at + 12, true) * two32,
      payload: bytes.subarray(payloadStart, payloadEnd),
    });
  }
  return { records, previousCrc: view.getUint32(offset + 8, true), crc, end };
}

/** Returns the offset of the first intact frame at or after `offset`, or undefined if there is none. */
export function findFrame(bytes: Uint8Array, offset: number): number | undefined {
  for (let at = padded(offset); at < bytes.length; at += 8) {
    // Skips zeros quickly. They make up most of what follows a torn write, and no frame has length 0.
    if ((bytes[at]! | bytes[at + 1]! | bytes[at + 2]! | bytes[at + 3]!) === 0) continue;
    if (decodeFrame(bytes, at) !== undefined) return at;
  }
  return undefined;
}

/** Computes the checksum of a whole frame, skipping its `crc` field. */
export function checksum(frame: Uint8Array): number {
  return crc32c(frame, crc32c(frame, 0, 0, 4), 8);
}

function padded(length: number): number {
  return Math.ceil(length / 8) * 8;
}
