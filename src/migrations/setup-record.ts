import type { JsonMap } from '../api/formats/json.ts';

/** Converts the record of a host's setup. Version 1 has no `privatePaths`. */
export function migrateSetupRecord(stored: JsonMap): JsonMap {
  return { privatePaths: [], ...stored };
}
