/** The metadata of the log's segments. It has the version of their records, so its own layout never changes. */

import { migrateLogMetadata, usualVersions } from '../../migrations/store-directory.ts';
import { decode, encode } from './codec.ts';
import type { DataIdentity } from './data-directory.ts';

/** Returns the metadata of a new segment. */
export function encodeLogMetadata(identity: DataIdentity, version = usualVersions.log): Uint8Array {
  return encode({ ...identity, format: version });
}

/** Decodes the metadata of a segment. @throws UserError if this release cannot read the segment */
export function decodeLogMetadata(
  metadata: Uint8Array,
  directory: string,
): { readonly identity: DataIdentity; readonly version: number } {
  const { format: version, ...identity } = migrateLogMetadata(decode<DataIdentity>(metadata), directory);
  return { identity, version };
}

/** Returns `metadata` itself if it has at least the usual version. @throws UserError if this release cannot read the segment */
export function currentLogMetadata(metadata: Uint8Array, directory: string): Uint8Array {
  const { identity, version } = decodeLogMetadata(metadata, directory);
  return version >= usualVersions.log ? metadata : encodeLogMetadata(identity);
}
