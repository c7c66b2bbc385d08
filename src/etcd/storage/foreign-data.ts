/** Recognizes the files of a real etcd, whose storage format differs from drydock's. */

import type { Disk } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import { Wal } from '../../wal/wal.ts';
import { isEtcdSegment } from '../migration/log-reader.ts';
import { DataDirectoryError } from './data-directory.ts';

/**
 * Paths that identify etcd's data directory, or its `member` subdirectory, which is easily given by mistake.
 */
const etcdPaths = ['member/snap', 'member/wal', 'snap/db'];

/**
 * Returns the path in `directory` that identifies it as etcd's, if there is one. `walDirectory` is not such a path,
 * because flags that were written for etcd may put drydock's log in `member/wal`.
 */
export async function findEtcdData(
  disk: Disk,
  directory: string,
  walDirectory?: string,
): Promise<string | undefined> {
  for (const path of etcdPaths) {
    const full = `${directory}/${path}`;
    if (full !== walDirectory && (await unlessUnusable(disk.exists(full)))) return path;
  }
  return undefined;
}

/**
 * Rejects a data directory or a log directory of etcd. It writes nothing, so call it before anything is created in
 * them. They are accepted if drydock's own log exists, because older releases created their store next to etcd's
 * files.
 *
 * @throws DataDirectoryError
 */
export async function rejectEtcdDirectory(
  disk: Disk,
  directory: string,
  walDirectory: string,
): Promise<void> {
  if (await unlessUnusable(Wal.exists(disk, walDirectory))) return;
  const path = await findEtcdData(disk, directory, walDirectory);
  if (path !== undefined && !(await Wal.exists(disk, `${directory}/wal`))) {
    throw new DataDirectoryError(
      `cannot use ${directory}: it is a data directory of etcd (it contains ${path}). To migrate, stop etcd and import it into a new directory: \`drydock etcd snapshot restore ${directory} --data-dir NEW\``,
    );
  }
  if ((await unlessUnusable(disk.list(walDirectory)))?.some(isEtcdSegment) === true) {
    throw new DataDirectoryError(
      `cannot use ${walDirectory}: it contains the log of etcd. Omit --wal-dir, or specify a new directory both here and to \`drydock etcd snapshot restore\``,
    );
  }
}

/** Resolves with undefined on a disk error, because opening the directory reports that with a better message. */
function unlessUnusable<T>(result: Promise<T>): Promise<T | undefined> {
  return result.catch((error: unknown) => {
    if (!(error instanceof DiskError)) throw error;
    return undefined;
  });
}
