import { Format, unchanged } from '../../base/format.ts';
import type { SegmentContents } from '../../wal/segment.ts';
import type { WalRecord } from '../../wal/wal.ts';
import { decode, encode } from './codec.ts';
import type { DataIdentity } from './data-directory.ts';

/**
 * The format of the write-ahead log's records. Each segment states its own version in its first frame, whose
 * layout therefore never changes.
 */
export const logFormat = new Format<readonly WalRecord[]>('log format', 1, [
  // Version 2 states the version.
  unchanged,
]);

type LogMetadata = DataIdentity & { readonly format?: number };

/** Returns the metadata of a new segment. */
export function encodeLogMetadata(identity: DataIdentity): Uint8Array {
  return encode({ ...identity, format: logFormat.version } satisfies LogMetadata);
}

/** Decodes the metadata of a segment. @throws UserError if this release cannot read the segment */
export function decodeLogMetadata(
  metadata: Uint8Array,
  directory: string,
): { readonly identity: DataIdentity; readonly version: number } {
  const { format: version = 1, ...identity } = decode<LogMetadata>(metadata);
  logFormat.check(version, directory);
  return { identity, version };
}

/** Converts a segment to the newest version, in memory. @throws UserError if this release cannot read it */
export function migrateSegment(segment: SegmentContents, directory: string): SegmentContents {
  const { identity, version } = decodeLogMetadata(segment.metadata, directory);
  if (version === logFormat.version) return segment;
  return {
    metadata: encodeLogMetadata(identity),
    records: logFormat.migrate(version, directory, segment.records),
  };
}
