/** The format versions of server and agent directories, which are stored in server.json and agent.json. */

import { join } from 'node:path';

import { isMap } from '../../api/formats/json.ts';
import { Format, unchanged } from '../../base/format.ts';
import type { HostRole } from '../data-directory.ts';
import { readTextIfExists, writeConfig } from './config-file.ts';

/** The last versions that were not stored. They also read all earlier directories, which only lack optional parts. */
const unstoredVersions = { server: 6, agent: 9 };

/** What a directory declares. Later versions add only what 0.5.0 ignores, so a downgrade stays possible. */
const declaredVersions = { server: 7, agent: 11 };
const copyVersion = 8;

export const directoryFormats = {
  server: new Format<object>('server directory format', unstoredVersions.server, [
    unchanged,
    unchanged,
    unchanged,
  ]),
  agent: new Format<object>('agent directory format', unstoredVersions.agent, [
    unchanged,
    unchanged,
    unchanged,
    unchanged,
    unchanged,
  ]),
};

/** Call this before reading or changing anything in `directory`. @throws UserError if a newer release has used it */
export function checkDirectoryVersion(role: HostRole, directory: string): void {
  const stored = readVersioned(role, directory);
  if (stored !== undefined) directoryFormats[role].check(stored.version, directory);
}

/** Reports whether an earlier release has last used `directory`. */
export function isOfEarlierRelease(role: HostRole, directory: string): boolean {
  return Number(readVersioned(role, directory)?.version) < directoryFormats[role].version;
}

/** Brings the directory of a starting server or agent to the current version. @throws UserError, DiskError */
export function migrateDirectory(role: HostRole, directory: string): void {
  const stored = readVersioned(role, directory);
  if (stored === undefined || stored.version === declaredVersionOf(role, stored)) return;
  writeHostConfig(role, directory, directoryFormats[role].migrate(Number(stored.version), directory, stored));
}

export function withVersion<T extends object>(role: HostRole, config: T): T {
  return { ...config, version: declaredVersionOf(role, config) };
}

/** A restored copy needs version 8, because a release that ignores `copyOf` would claim the original's addresses. */
function declaredVersionOf(
  role: HostRole,
  config: { readonly copyOf?: unknown; readonly version?: unknown },
): number {
  return config.copyOf === undefined ? declaredVersions[role] : copyVersion;
}

/** Writes server.json or agent.json. */
export function writeHostConfig(role: HostRole, directory: string, config: object): void {
  writeConfig(join(directory, `${role}.json`), withVersion(role, config));
}

/** Uses no schema, because a newer version may have other keys. A corrupt file is left to the reader of its settings. */
function readVersioned(role: HostRole, directory: string): { readonly version: unknown } | undefined {
  try {
    const stored: unknown = JSON.parse(readTextIfExists(join(directory, `${role}.json`)) ?? 'null');
    return isMap(stored) ? { version: unstoredVersions[role], ...stored } : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
