import { mapOf, textOf, type JsonMap } from '../api/formats/json.ts';
import { Format } from './format.ts';

/**
 * Version 7 adds `version` to server.json, and version 8 `copyOf`. A directory without a version is from 0.4.0 or earlier.
 * `minorVersion` is 1 in a directory that 0.7.0 has last used, and 2 after a later release.
 */
export const serverDirectoryFormat = new Format('server directory format', 8);

/** Converts server.json. Early 0.1.0 derived `mode` from the server's address. */
export function migrateServerConfig(stored: JsonMap): JsonMap {
  const isLoopback = textOf(mapOf(stored['apiListen'])['host']).startsWith('127.');
  return { mode: isLoopback ? 'single-host' : 'multi-host', ...stored };
}
