import { assert } from '../base/assert.ts';
import { emptyBytes, isZero } from '../base/bytes.ts';

import type { Disk } from '../platform/disk.ts';
import { replaceMemberRemedy } from '../platform/errors.ts';
import { WalError } from './errors.ts';
import { decodeFrame, findFrame, recordTypeMax } from './frame.ts';
import type { Frame, WalRecord } from './frame.ts';

/**
 * The type of each segment's first record. It holds the owner's metadata, and its index is the segment
 * number.
 */
export const metadataType = recordTypeMax + 1;

/** The first frame holds only the metadata and the header record, which are both small. */
const firstFrameBytesMax = 1024 * 1024;

/** One file of the log, fully read and verified. */
export interface Segment {
  readonly number: number;
  readonly path: string;
  readonly metadata: Uint8Array;
  /** The records in append order, without the metadata record. */
  readonly records: readonly WalRecord[];
  /** The highest record index, or 0 if there are no records. */
  readonly lastIndex: number;
  /** The `previousCrc` of the first frame. */
  readonly previousCrc: number;
  /** The checksum of the last frame. */
  readonly crc: number;
  /** The last frame as it was verified, and the offset at which it ends. */
  readonly lastFrame: Uint8Array;
  readonly end: number;
  /** Whether the last frame is followed by unreadable data instead of only preallocated zeros. */
  readonly torn: boolean;
}

export function segmentPath(directory: string, number: number): string {
  return `${directory}/${number.toString(16).padStart(16, '0')}.wal`;
}

/** Returns the segment numbers among a directory's file names, in ascending order. */
export function segmentNumbers(names: readonly string[]): number[] {
  return names
    .filter((name) => /^[0-9a-f]{16}\.wal$/.test(name))
    .map((name) => Number.parseInt(name, 16))
    .toSorted((a, b) => a - b);
}

/** @throws WalError `damaged` if an intact frame follows the unreadable one at `offset`, which was then durable */
export function rejectLaterFrames(bytes: Uint8Array, path: string, offset: number): void {
  const next = findFrame(bytes, offset);
  if (next !== undefined)
    throw damaged(path, offset, `unreadable up to byte ${next}, where intact records follow`);
}

/** Rejects with a DiskError. */
export function readSegmentBytes(disk: Disk, directory: string, number: number): Promise<Uint8Array> {
  return readStart(disk, segmentPath(directory, number), Infinity);
}

/**
 * Verifies a segment up to its first unreadable frame. If that is the first frame of all, and there is a `substitute`
 * for its contents, the segment counts as empty.
 *
 * @throws WalError `damaged`
 */
export function parseSegment(
  bytes: Uint8Array,
  directory: string,
  number: number,
  substitute?: Pick<Segment, 'metadata' | 'previousCrc'>,
): Segment {
  const path = segmentPath(directory, number);
  if (substitute !== undefined && decodeFrame(bytes, 0) === undefined) {
    const empty = { records: [], lastIndex: 0, lastFrame: emptyBytes, end: 0, torn: true };
    return { number, path, ...substitute, ...empty, crc: substitute.previousCrc };
  }
  const first = decodeFirstFrame(bytes, path, number);
  const records = first.records.slice(1);
  let { crc, end } = first;
  let lastFrame = 0;
  for (;;) {
    const frame = decodeFrame(bytes, end);
    if (frame === undefined) break;
    if (frame.previousCrc !== crc) throw damaged(path, end, 'this record does not follow the one before it');
    // Avoids a spread, because a follower that is catching up can sync more records than a call can take
    // arguments.
    for (const record of frame.records) records.push(record);
    lastFrame = end;
    ({ crc, end } = frame);
  }
  return {
    number,
    path,
    metadata: first.records[0]!.payload,
    records,
    lastIndex: records.reduce((last, record) => Math.max(last, record.index), 0),
    previousCrc: first.previousCrc,
    crc,
    lastFrame: bytes.subarray(lastFrame, end),
    end,
    torn: !isZero(bytes, end),
  };
}

/**
 * Reads only the metadata of a segment, or calls `readCopy` if it is unreadable. Rejects with a WalError `damaged`, or
 * a DiskError.
 */
export async function readSegmentMetadata(
  disk: Disk,
  directory: string,
  number: number,
  readCopy: () => Promise<Uint8Array | undefined>,
): Promise<Uint8Array> {
  const path = segmentPath(directory, number);
  const bytes = await readStart(disk, path, firstFrameBytesMax);
  const copy = decodeFrame(bytes, 0) === undefined ? await readCopy() : undefined;
  return copy ?? decodeFirstFrame(bytes, path, number).records[0]!.payload;
}

function decodeFirstFrame(bytes: Uint8Array, path: string, number: number): Frame {
  const first = decodeFrame(bytes, 0);
  // A segment is synced under a temporary name before it is renamed, so its first frame is never torn.
  if (first === undefined) throw damaged(path, 0, 'its first record is unreadable');
  const [metadata] = first.records;
  assert(metadata !== undefined, 'frame must not be empty');
  if (metadata.type !== metadataType || metadata.index !== number) {
    throw damaged(path, 0, 'its segment number does not match its file name');
  }
  return first;
}

/** Checks that `segments` form one log, with every acknowledged record present and in order. */
export function checkChain(segments: readonly Segment[]): void {
  for (const [i, segment] of segments.entries()) {
    const before = segments[i - 1];
    if (before === undefined) continue;
    if (segment.number !== before.number + 1) {
      throw damaged(
        segment.path,
        0,
        `the segment before it is missing: the newest older one is ${before.path}`,
      );
    }
    // A segment is started only after the previous one is fully synced, so that one cannot be torn.
    if (before.torn) throw damaged(before.path, before.end, 'unreadable, and it is not the newest segment');
    if (segment.previousCrc !== before.crc) {
      throw damaged(
        before.path,
        before.end,
        `records are missing at its end: ${segment.path} does not follow it`,
      );
    }
  }
}

export function damaged(path: string, offset: number, what: string): WalError {
  return new WalError(
    'damaged',
    path,
    `the log is damaged: ${path} at byte ${offset}: ${what}; ${replaceMemberRemedy}`,
  );
}

async function readStart(disk: Disk, path: string, bytesMax: number): Promise<Uint8Array> {
  await using file = await disk.open(path, 'read');
  return await file.read(0, Math.min(bytesMax, await file.size()));
}
