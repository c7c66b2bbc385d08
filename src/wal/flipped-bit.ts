/** Recognizes a frame with one flipped bit. A power loss cannot cause that, because it tears whole sectors. */

import { crc32cPolynomial } from '../base/crc32c.ts';
import { checksum, decodeFrame, frameHeaderBytes, type Frame } from './frame.ts';

const sectorBytes = 512;
/** The checksum of a torn frame of n bytes points to a bit by accident with a probability of n / 2^29. */
const frameBytesMax = 16 * 1024;
/** A sector in which the write has changed fewer bytes can differ by one bit after a tear. */
const changedBytesMin = 5;

/**
 * Returns the frame at `offset` as it was written, if exactly one of its bits has flipped since. The bit is corrected
 * in `bytes`. The result is only as reliable as the checksum, so it must describe the damage and not replace the frame.
 */
export function decodeWithFlippedBit(bytes: Uint8Array, offset: number): Frame | undefined {
  if (bytes.length - offset < frameHeaderBytes) return undefined;
  const headerBits = Array.from({ length: frameHeaderBytes * 8 }, (_, bit) => bit);
  for (const bit of [...headerBits, ...locateInRecords(bytes, offset)]) {
    const at = offset + (bit >> 3);
    const found = bytes[at]!;
    bytes[at] = found ^ (1 << (bit & 7));
    const frame = decodeFrame(bytes, offset);
    if (frame !== undefined && !mayBeTorn(bytes, offset, frame.end, at, found)) return frame;
    bytes[at] = found;
  }
  return undefined;
}

/** Returns the position of the bit after the header that explains the wrong checksum, if there is one. */
function locateInRecords(bytes: Uint8Array, offset: number): readonly number[] {
  const header = new DataView(bytes.buffer, bytes.byteOffset + offset, frameHeaderBytes);
  const length = frameHeaderBytes + header.getUint32(0, true);
  if (length > frameBytesMax || offset + length > bytes.length) return [];
  // A CRC is linear, so the difference depends only on the bit's distance from the end.
  const difference = checksum(bytes.subarray(offset, offset + length)) ^ header.getUint32(4, true);
  let effect = 1;
  for (let bit = length * 8 - 1; bit >= frameHeaderBytes * 8; bit--) {
    effect = (effect >>> 1) ^ (effect & 1 ? crc32cPolynomial : 0);
    if (effect === difference) return [bit];
  }
  return [];
}

/** Reports whether a tear of the frame from `start` to `end` could have left `found` at `at`, and the rest intact. */
function mayBeTorn(bytes: Uint8Array, start: number, end: number, at: number, found: number): boolean {
  const sector = at - (at % sectorBytes);
  const from = Math.max(start, sector);
  const to = Math.min(end, sector + sectorBytes);
  // Frames are written over zeros.
  const changed = (a: number, b: number): number => bytes.subarray(a, b).filter((byte) => byte !== 0).length;
  if (changed(from, to) < changedBytesMin) return true;
  // A write that fails partway can end anywhere.
  return found === 0 && changed(at + 1, end) === 0;
}
