/** Reads a log without modifying it, and decides whether its end is complete, torn or damaged. */

import { must } from '../base/assert.ts';
import { isZero } from '../base/bytes.ts';
import type { Disk } from '../platform/disk.ts';
import { decodeWithFlippedBit } from './flipped-bit.ts';
import { decodeFrame, type WalRecord } from './frame.ts';
import { readPersistRecord, type StoredPersistRecord } from './persist-record.ts';
import {
  checkChain,
  damaged,
  parseSegment,
  readSegmentBytes,
  rejectLaterFrames,
  segmentNumbers,
  segmentPath,
  type Segment,
} from './segment.ts';

/** Frames at the end of the log that were durable, and so may have been acknowledged, but are unreadable now. */
export interface TailDamage {
  /** The location of the first of these frames. */
  readonly path: string;
  readonly offset: number;
  /** The records of the frames that the persist record does not cover. They only show what was lost. */
  readonly records: readonly WalRecord[];
  /** The end of the last of these frames. */
  readonly segment: number;
  readonly end: number;
  /** Whether the persist record covers some of these frames. */
  readonly isRecorded: boolean;
}

export interface StoredLog {
  readonly directory: string;
  /** The segments, oldest first, with migrated metadata. */
  readonly segments: readonly Segment[];
  /** The metadata of the newest segment, and whether migration has changed it. */
  readonly metadata: Uint8Array;
  readonly isMigrated: boolean;
  /** The records before any torn or damaged frame, in order. Each segment repeats the newest header record. */
  readonly records: readonly WalRecord[];
  readonly persisted: StoredPersistRecord | undefined;
  readonly damage: TailDamage | undefined;
}

/**
 * Reads all segments of a log, which must exist. `migrate` is that of `WalOptions`. Rejects with a WalError `damaged`
 * if the log has lost records of which nothing is known, or with a DiskError.
 */
export async function readLog(
  disk: Disk,
  directory: string,
  migrate: (metadata: Uint8Array) => Uint8Array = (metadata) => metadata,
): Promise<StoredLog> {
  const persisted = await readPersistRecord(disk, directory);
  const numbers = segmentNumbers(await disk.list(directory));
  const segments: Segment[] = [];
  let isMigrated = false;
  let damage: TailDamage | undefined;
  for (const number of numbers) {
    const bytes = await readSegmentBytes(disk, directory, number);
    const isNewest = number === numbers.at(-1);
    const copy = isNewest ? metadataCopyOf(persisted, number) : undefined;
    const substitute = copy && { metadata: copy, previousCrc: segments.at(-1)?.crc ?? 0 };
    const segment = parseSegment(bytes, directory, number, substitute);
    const metadata = migrate(segment.metadata);
    isMigrated = metadata !== segment.metadata;
    segments.push({ ...segment, metadata });
    if (isNewest) damage = findDamage(bytes, directory, segment, persisted);
  }
  checkChain(segments);
  const records = segments.flatMap((segment) => segment.records);
  const { metadata } = must(segments.at(-1));
  return { directory, segments, metadata, isMigrated, records, persisted, damage };
}

/** Returns the persist record's copy of the metadata, if the record covers the segment's first frame. */
export function metadataCopyOf(
  persisted: StoredPersistRecord | undefined,
  segment: number,
): Uint8Array | undefined {
  if (persisted === undefined || persisted.segment < segment) return undefined;
  return persisted.metadata.length > 0 ? persisted.metadata : undefined;
}

/**
 * Examines what follows the last readable frame of the newest segment. A frame there has been durable if the persist
 * record covers it, or if an intact frame follows it (W3 in wal.ts). One with a single flipped bit has been written
 * whole. Anything else is a torn write.
 */
function findDamage(
  bytes: Uint8Array,
  directory: string,
  { number, path, end: offset, torn }: Segment,
  persisted: StoredPersistRecord | undefined,
): TailDamage | undefined {
  if (persisted !== undefined && persisted.segment > number) {
    // The record may be outdated, so the contents of the missing segment are unknown.
    throw damaged(segmentPath(directory, persisted.segment), 0, 'the file is missing');
  }
  const recordedEnd = persisted?.segment === number ? persisted.end : 0;
  const isRecorded = recordedEnd > offset;
  if (!isRecorded && !torn) return undefined;
  const records: WalRecord[] = [];
  let end = Math.max(offset, recordedEnd);
  while (!isZero(bytes, Math.min(end, bytes.length))) {
    const frame = decodeFrame(bytes, end) ?? decodeWithFlippedBit(bytes, end);
    if (frame === undefined) {
      rejectLaterFrames(bytes, path, end);
      break;
    }
    for (const record of frame.records) records.push(record);
    ({ end } = frame);
  }
  return end === offset ? undefined : { path, offset, records, segment: number, end, isRecorded };
}
