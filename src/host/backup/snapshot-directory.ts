/** The directory in which a server keeps its snapshots. */

import { lstat, readdir, rm, statfs } from 'node:fs/promises';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { onDisk, diskError, systemCode } from '../../platform/os/system-errors.ts';
import { findExpired, parseSnapshotName, type StoredSnapshot } from '../../cluster/backup/snapshot-names.ts';
import { isIntact } from './snapshot-reader.ts';

const mebibyte = 2 ** 20;
/** A snapshot leaves this fraction of the file system free, up to `reserveBytesMax`, for the store and the pods. */
const reserveFraction = 0.1;
const reserveBytesMax = 1024 * mebibyte;

export function defaultSnapshotDirectory(dataDirectory: string): string {
  return join(dataDirectory, 'snapshots');
}

/** Returns the snapshots of all servers and clusters in `directory`, which need not exist. @throws DiskError */
export async function listDirectory(directory: string): Promise<readonly StoredSnapshot[]> {
  const found = [];
  for (const name of await namesIn(directory)) {
    const parsed = parseSnapshotName(name);
    const location = join(directory, name);
    // Another server that shares the directory may delete a file at any time.
    const file = parsed && (await lstat(location).catch(() => undefined));
    if (parsed !== undefined && file?.isFile() === true)
      found.push({ ...parsed, name, location, bytes: file.size });
  }
  return found;
}

/** Applies the retention after `saved` was added. Returns the deleted snapshots. @throws DiskError */
export async function pruneDirectory(
  directory: string,
  saved: StoredSnapshot,
  retention: number,
): Promise<readonly StoredSnapshot[]> {
  const all = await listDirectory(directory);
  const expired = await findExpired(all, saved, retention, ({ location }) => isIntact(location));
  for (const { location } of expired) await remove(location);
  return expired;
}

/** @throws UserError if a file of `bytes` in `directory` would leave too little free space; DiskError */
export async function requireSpace(directory: string, bytes: number): Promise<void> {
  const { bavail, blocks, bsize } = await onDisk('inspect', directory, () => statfs(directory));
  const reserveBytes = Math.min(blocks * bsize * reserveFraction, reserveBytesMax);
  // Some network file systems report no size.
  if (blocks === 0 || bavail * bsize - bytes >= reserveBytes) return;
  const [needed, free, reserve] = [bytes, bavail * bsize, reserveBytes].map((each) =>
    Math.ceil(each / mebibyte),
  );
  throw new UserError(
    `not enough space in ${directory}: the snapshot needs about ${needed} MiB and must leave ${reserve} MiB, but ${free} MiB are free. Free some space, or choose another --etcd-snapshot-dir`,
  );
}

async function namesIn(directory: string): Promise<readonly string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    if (systemCode(error) === 'ENOENT') return [];
    throw diskError(error, 'list', directory);
  }
}

function remove(path: string): Promise<void> {
  return onDisk('delete', path, () => rm(path, { force: true }));
}
