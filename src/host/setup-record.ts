/**
 * Records outside a data directory that a server or an agent was set up in it. Without that record, a disk that is not
 * mounted looks like a new host, and the first server would bootstrap a second cluster.
 */

import { existsSync, readdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

import type { JSONSchemaType } from 'ajv';

import { fnv1a64 } from '../base/hash.ts';
import { UserError } from '../base/user-error.ts';
import { migrateSetupRecord } from '../migrations/setup-record.ts';
import { DiskError } from '../platform/errors.ts';
import { createOsPlatform } from '../platform/os/os-platform.ts';
import { systemCode } from '../platform/os/system-errors.ts';
import { agentDirectoryOf, holds, isOfLocalCluster, type HostRole } from './data-directory.ts';
import { isEnvironmentError } from './environment-error.ts';
import { removeDurably } from './files/atomic-file.ts';
import { writeConfig } from './files/config-file.ts';
import { readConfig } from './files/read-config.ts';

const directoryVariable = 'DRYDOCK_RECORD_DIR';
const recordPattern = /^(server|agent)-[0-9a-f]+\.json$/;

interface SetupRecord {
  readonly directory: string;
  /** The files and directories that settings have named, which no pod may see without a hostPath volume. */
  readonly privatePaths: readonly string[];
}

const recordSchema: JSONSchemaType<SetupRecord> = {
  type: 'object',
  properties: {
    directory: { type: 'string' },
    privatePaths: { type: 'array', items: { type: 'string' } },
  },
  required: ['directory', 'privatePaths'],
};

function recordDirectory(): string {
  const configured = process.env[directoryVariable];
  if (configured) return resolve(configured);
  // This is not in /etc/drydock, which operators copy to new hosts.
  if (process.getuid?.() === 0) return '/etc/drydock-records';
  return join(process.env['XDG_STATE_HOME'] || join(homedir(), '.local/state'), 'drydock-records');
}

/** Symbolic links are not resolved, because their target may be on the missing disk. */
export function setupRecordPath(role: HostRole, directory: string): string {
  return join(recordDirectory(), `${role}-${fnv1a64(resolve(directory)).toString(16)}.json`);
}

/**
 * Writes the record, or adds to its `privatePaths`. Paths of earlier starts stay, because their files may still exist.
 * A failure is only reported, so that a host with a read-only /etc still starts.
 */
export function recordSetup(
  role: HostRole,
  directory: string,
  name: string,
  privatePaths: readonly string[] = [],
): void {
  const path = setupRecordPath(role, directory);
  if (isOfLocalCluster(directory)) return;
  try {
    const stored = readRecord(path);
    const known = stored?.privatePaths ?? [];
    if (stored !== undefined && privatePaths.every((each) => known.includes(each))) return;
    writeConfig(path, {
      version: 2,
      name,
      directory: resolve(directory),
      privatePaths: [...new Set([...known, ...privatePaths])],
    });
  } catch (error) {
    const failure = error instanceof UserError ? (error.cause ?? error) : error;
    if (!(failure instanceof DiskError || failure instanceof UserError || isSystemError(failure)))
      throw error;
    const { logger, lastingErrors } = createOsPlatform({ hostname: name });
    const cause = `the loss of ${directory} would go unnoticed, because its record cannot be written: ${failure.message}`;
    const remedy = `set ${directoryVariable} to a writable directory on another disk, and restart the ${role}`;
    logger.warn('failed to record the data directory', { problem: cause, remedy });
    lastingErrors?.publish({ component: 'setup-record', object: path, cause, remedy, isImmediate: true });
  }
}

/** Returns the data directories of this host's servers and agents, and the paths that their settings name. @throws UserError */
export function recordedPrivatePaths(): readonly string[] {
  const parent = recordDirectory();
  return listOwnRecords(parent)
    .filter((name) => recordPattern.test(name))
    .flatMap((name) => readRecord(join(parent, name)) ?? [])
    .flatMap(({ directory, privatePaths }) => [directory, ...privatePaths]);
}

/** The agent of an ordinary user's local cluster is root only in its namespace, and cannot read the records of root. */
function listOwnRecords(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if (['ENOENT', 'ENOTDIR', 'EACCES'].includes(systemCode(error))) return [];
    throw error;
  }
}

function readRecord(path: string): SetupRecord | undefined {
  return readConfig(path, recordSchema, 'remove it, and restart the server or agent', migrateSetupRecord);
}

function isSystemError(error: unknown): error is Error {
  return error instanceof Error && 'syscall' in error;
}

/** Call this when a server was set up again on purpose, because its agent's data may have been lost with its own. */
export function forgetMissingAgent(serverDirectory: string): void {
  const directory = agentDirectoryOf(serverDirectory);
  const path = setupRecordPath('agent', directory);
  if (existsSync(path) && !holds('agent', directory)) removeDurably(path);
}

/** Returns what an uninstallation removes. A directory that the operator chose may have other files. */
export function setupRecordPaths(): readonly string[] {
  const directory = recordDirectory();
  if (!existsSync(directory)) return [];
  if (!process.env[directoryVariable]) return [directory];
  return readdirSync(directory)
    .filter((name) => recordPattern.test(name))
    .map((name) => join(directory, name));
}

const rejoinRemedies: Readonly<Record<HostRole, string>> = {
  server:
    'run `drydock server remove NAME` on another server and join again, or use `drydock snapshot restore` if no other server is left',
  agent: 'run `kubectl delete node NAME`, and then the command that `drydock token create` prints',
};

/** Returns the message for a role that was set up in `directory` and has no data there, or else undefined. */
function describeMissingData(role: HostRole, directory: string, canRejoin = true): string | undefined {
  if (holds(role, directory)) return undefined;
  // In a `data-dir` that both roles share, only the data itself shows that a role uses the subdirectory.
  const missing = [directory, join(directory, role)].find(
    (each) => existsSync(setupRecordPath(role, each)) && !holds(role, each),
  );
  if (missing === undefined) return undefined;
  const rejoin = canRejoin ? ` If the data is lost, ${rejoinRemedies[role]}.` : '';
  return `cannot start the ${role}: its data is missing from ${missing}, which has no ${role}.json. Mount its disk, or put the directory back.${rejoin} To start as a new ${role} instead, remove ${setupRecordPath(role, missing)}`;
}

/** @throws UserError if the role was set up in `directory`, and has no data there */
export function rejectMissingData(role: HostRole, directory: string, { canRejoin = true } = {}): void {
  const message = describeMissingData(role, directory, canRejoin);
  if (message !== undefined) throw new UserError(message);
}

/**
 * Calls `open`, which may join a cluster. That is safe on a host whose data is missing, because the cluster rejects it
 * until the operator has removed its member or Node. The error then names the missing data first.
 */
export async function explainingMissingData<T>(
  role: HostRole,
  directory: string,
  open: () => Promise<T>,
): Promise<T> {
  try {
    return await open();
  } catch (error) {
    const message = describeMissingData(role, directory);
    if (message === undefined || !(error instanceof UserError || isEnvironmentError(error))) throw error;
    throw new UserError(`${message}. Joining again failed: ${error.message}`, { cause: error });
  }
}
