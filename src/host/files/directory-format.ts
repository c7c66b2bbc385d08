/** Applies src/migrations to server and agent directories, whose versions are in server.json and agent.json. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { equalJson, isMap, type JsonMap } from '../../api/formats/json.ts';
import { agentDirectoryFormat, migrateAgentConfig } from '../../migrations/agent-directory.ts';
import { migrateServerConfig, serverDirectoryFormat } from '../../migrations/server-directory.ts';
import { DiskError } from '../../platform/errors.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import type { HostRole } from '../data-directory.ts';
import { readTextIfExists, writeConfig } from './config-file.ts';

/** Counts the additions that earlier releases ignore. Unlike `version`, it does not prevent a return to them. */
const minorVersion = 2;
/** The `minorVersion` that `oldestPeerRelease` stores. */
export const minorVersionOfOldestPeer = 1;
const formats = { server: serverDirectoryFormat, agent: agentDirectoryFormat };

/** Call this before reading or changing anything in `directory`. @throws UserError if a newer release has used it */
export function checkDirectoryVersion(role: HostRole, directory: string): void {
  const version = readStored(role, directory)?.['version'];
  if (version !== undefined) formats[role].check(version, directory);
}

/** Reports whether the release that last used `directory` is older than this one, or than the one that stores `minor`. */
export function isOfEarlierRelease(role: HostRole, directory: string, minor = minorVersion): boolean {
  const stored = readStored(role, directory);
  return stored !== undefined && Number(stored['minorVersion'] ?? 0) < minor;
}

/** Converts the content of server.json or agent.json in memory. */
export function migrateHostConfig(role: HostRole, directory: string, stored: JsonMap): JsonMap {
  if (role === 'server') return migrateServerConfig(stored);
  return migrateAgentConfig(stored, {
    list: (name) => (existsSync(join(directory, name)) ? readdirSync(join(directory, name)) : []),
    changedAtMillis: (name) => statSync(join(directory, name), { throwIfNoEntry: false })?.mtimeMs ?? 0,
  });
}

/**
 * Stores the converted configuration of a starting server or agent, before that changes any other file. A full disk must
 * not prevent the start, because an agent is what frees space. The next start then tries again.
 *
 * @throws UserError if a newer release has used `directory`
 */
export function migrateDirectory(role: HostRole, directory: string): void {
  checkDirectoryVersion(role, directory);
  const stored = readStored(role, directory);
  if (stored === undefined) return;
  const config = withVersion(role, migrateHostConfig(role, directory, stored));
  try {
    if (!equalJson(config, stored)) writeHostConfig(role, directory, config);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    new ConsoleLogger().warn('failed to store the migrated configuration', { problem: error.message });
  }
}

export function withVersion<T extends object>(role: HostRole, config: T): T {
  return { ...config, version: formats[role].version, minorVersion };
}

/** Writes server.json or agent.json. */
export function writeHostConfig(role: HostRole, directory: string, config: object): void {
  writeConfig(join(directory, `${role}.json`), withVersion(role, config));
}

/** Uses no schema, because a newer version may have other keys. A corrupt file is left to the reader of its settings. */
function readStored(role: HostRole, directory: string): JsonMap | undefined {
  try {
    const stored: unknown = JSON.parse(readTextIfExists(join(directory, `${role}.json`)) ?? 'null');
    return isMap(stored) ? stored : undefined;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
