import { Format } from './format.ts';

/** The layout of the backend's records. */
export const backendFormat = new Format('backend format', 1);
/**
 * The kinds of record that the store keeps in its backend. Version 2 adds bootstrap records, version 3 the IDs of
 * replaced clusters, version 4 the bumped revision, and version 5 the ID, origin and predecessors of the history.
 */
export const storeDirectoryFormat = new Format('store directory format', 5);
/**
 * The records of the write-ahead log. Version 2 adds a version to each segment. Version 3 adds the persist record, and
 * the position of lost entries to the hard state.
 */
export const logFormat = new Format('log format', 3);

/**
 * The versions that data declares unless it needs the newest, so that a member can return to 0.7.0. That release can
 * ignore the persist record and the ID of the history. It must not run a successor, or a log that has lost entries.
 */
export const usualVersions = { storeDirectory: 4, log: 2 };

/** The name of the backend's value that only a successor has. */
export const successionName = 'cluster/succession';

/** Releases before 0.5.0 stored no `directoryFormat`. @throws UserError if a newer release has used `directory` */
export function checkBackendVersions(
  { format, directoryFormat = 1 }: { readonly format: number; readonly directoryFormat?: number },
  directory: string,
): void {
  backendFormat.check(format, directory);
  storeDirectoryFormat.check(directoryFormat, directory);
}

/**
 * Converts the metadata of a log segment, which keeps its version. In early 0.1.0, the ID of a cluster was that of its
 * configuration.
 *
 * @throws UserError if a newer release has used `directory`
 */
export function migrateLogMetadata<T extends { readonly clusterId: string }>(
  stored: T,
  directory: string,
): T & { readonly format: number; readonly configId: string } {
  const metadata = { format: 1, configId: stored.clusterId, ...stored };
  logFormat.check(metadata.format, directory);
  return metadata;
}
