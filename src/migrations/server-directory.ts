import { mapOf, textOf, type JsonMap } from '../api/formats/json.ts';
import { Format } from './format.ts';

/**
 * Version 7 adds `version` to server.json, and version 8 `copyOf`. A directory without a version is from 0.4.0 or earlier.
 * `minorVersion` marks a directory that a release after 0.6.0 has used, so that the check for older hosts runs only once.
 */
export const serverDirectoryFormat = new Format('server directory format', 8);

/** Only a restored copy declares version 8, so that other servers can return to 0.6.0, which ignores `copyOf`. */
export function serverDirectoryVersionOf({ copyOf }: { readonly copyOf?: unknown }): number {
  return copyOf === undefined ? 7 : serverDirectoryFormat.version;
}

/** Converts server.json. Early 0.1.0 derived `mode` from the server's address. */
export function migrateServerConfig(stored: JsonMap): JsonMap {
  const isLoopback = textOf(mapOf(stored['apiListen'])['host']).startsWith('127.');
  return { mode: isLoopback ? 'single-host' : 'multi-host', ...stored };
}
