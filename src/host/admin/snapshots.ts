import { createHash, randomBytes } from 'node:crypto';
import { readFileSync, createWriteStream, existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';

import { restoreDataDirectory } from '../../etcd/storage/restore.ts';
import { hashBytes, SnapshotFileError } from '../../etcd/storage/snapshot-file.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { LmdbBackends } from '../../platform/os/disk/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { UserError } from '../../base/user-error.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { writeConfig } from '../files/config-file.ts';
import { connectAsAdministrator, requestStream, type AdministratorOptions } from './administrator.ts';
import { snapshotPath } from '../../cluster/join/join-service.ts';
import { serverConfigFile } from '../server/server-files.ts';
import { etcdMigrationRemedy, isEtcdDatabase } from '../../etcd/storage/foreign-data.ts';

/** Downloads a snapshot of the store to `file`, which must not exist, and returns its size in bytes. */
export async function saveSnapshot(file: string, options: AdministratorOptions): Promise<number> {
  if (existsSync(file)) throw new UserError(`${file} already exists: choose another file name`);
  const { body } = await requestStream(connectAsAdministrator(options), 'GET', snapshotPath);
  const temporary = `${file}.part`;
  const out = createWriteStream(temporary, { mode: 0o600 });
  try {
    await pipeline(body instanceof Uint8Array ? [body] : body, out);
    // Verify the hash before the rename, so that a saved snapshot can always be restored.
    const bytes = readSnapshotContent(temporary, false).length;
    renameSync(temporary, file);
    return bytes;
  } catch (error) {
    rmSync(temporary, { force: true });
    if ((error as NodeJS.ErrnoException).syscall !== undefined) throw diskError(error, 'write', file);
    throw error;
  }
}

/** Reads a snapshot file, verifies its trailing hash and returns the content without it. @throws UserError */
export function readSnapshotContent(path: string, skipHash: boolean): Uint8Array {
  let file: Buffer;
  try {
    file = readFileSync(path);
  } catch (error) {
    throw new UserError(`failed to read ${path}: ${(error as Error).message}`, { cause: error });
  }
  // Check this before the hash: a database copied from etcd's data directory has no hash, but is not corrupt.
  if (isEtcdDatabase(file)) {
    throw new UserError(
      `cannot use ${path}: it is a snapshot or database file of etcd. ${etcdMigrationRemedy}`,
    );
  }
  if (skipHash) return file;
  const content = file.subarray(0, Math.max(0, file.length - hashBytes));
  const hash = createHash('sha256').update(content).digest();
  if (!hash.equals(file.subarray(content.length))) {
    throw new UserError(`${path} is corrupt or truncated (SHA-256 mismatch): save the snapshot again`);
  }
  return content;
}

/**
 * Returns the revision at which the restored store starts. Agents and controllers have seen revisions newer
 * than the snapshot and would wait for the next one. Starting beyond all of them forces them to relist.
 *
 * etcd recommends adding one billion. The current time also exceeds the starting revision of an earlier
 * restore of the same file.
 */
function bumpRevision(revision: number): number {
  return Math.max(revision + 1e9, Date.now());
}

/**
 * Replaces a stopped server's store with the snapshot `content`, as the only member of a new cluster. Returns
 * the number of records restored and the directory to which the previous store was moved.
 */
export async function restoreServer(
  directory: string,
  config: ServerConfig,
  content: Uint8Array,
  file: string,
): Promise<{ readonly records: number; readonly replaced: string }> {
  const self = config.members.filter(({ name }) => name === config.name);
  // Use a new cluster token, so that a server unaware of the restore cannot rejoin with its old data.
  const { hasJoined: _, ...rest } = config;
  const next: ServerConfig = { ...rest, clusterToken: randomBytes(16).toString('hex'), members: self };
  const data = join(directory, 'etcd');
  const staging = join(directory, 'etcd-restoring');
  const replaced = join(directory, `etcd-replaced-${new Date().toISOString().replaceAll(':', '-')}`);
  rmSync(staging, { recursive: true, force: true });
  try {
    const { records } = await restoreDataDirectory(
      createOsPlatform({ hostname: config.name }),
      new LmdbBackends(),
      content,
      {
        directory: staging,
        name: config.name,
        cluster: { token: next.clusterToken, members: self },
        bump: bumpRevision,
      },
    );
    if (existsSync(data)) renameSync(data, replaced);
    renameSync(staging, data);
    writeConfig(join(directory, serverConfigFile), next);
    return { records, replaced };
  } catch (error) {
    rmSync(staging, { recursive: true, force: true });
    if (!(error instanceof SnapshotFileError)) throw error;
    throw new UserError(`${file}: ${error.message}`, { cause: error });
  }
}
