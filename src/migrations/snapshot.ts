import type { JsonMap } from '../api/formats/json.ts';
import { Format } from './format.ts';

/**
 * drydock's own snapshot files. The entries are the same in all versions, and the trailer has the file's version.
 * Version 2 adds `started` of members, and version 3 the encrypted keys and tokens. Version 4 adds earlier keys and the
 * network and admission settings, version 5 `appliesManifestSubdirectories`, and version 6 `copyOf`.
 */
export const snapshotFormat = new Format('snapshot format', 6);

/** Converts a trailer. Version 3 is from before the rotation of CAs. */
export function migrateTrailer(stored: JsonMap): JsonMap {
  return { previousPins: [], ...stored };
}
