/** Recognizes the files of a real etcd, whose storage format differs from drydock's. */

import type { Disk } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import { Wal } from '../../wal/wal.ts';
import { DataDirectoryError } from './data-directory.ts';

/**
 * Paths that identify etcd's data directory, or its `member` subdirectory, which is easily given by mistake.
 */
const etcdPaths = ['member/snap', 'member/wal', 'snap/db'];

/** Returns the path in `directory` that identifies it as etcd's, if there is one. */
export async function findEtcdData(disk: Disk, directory: string): Promise<string | undefined> {
  for (const path of etcdPaths) {
    try {
      if (await disk.exists(`${directory}/${path}`)) return path;
    } catch (error) {
      // Opening the directory reports an unusable path, with a better message.
      if (!(error instanceof DiskError)) throw error;
    }
  }
  return undefined;
}

/**
 * Rejects a data directory of etcd. It writes nothing, so call it before anything is created in `directory`.
 * A directory that also has drydock's own log is accepted, because older releases created their store next to
 * etcd's files.
 *
 * @throws DataDirectoryError if `directory` contains only the data of etcd
 */
export async function rejectEtcdDirectory(disk: Disk, directory: string): Promise<void> {
  const path = await findEtcdData(disk, directory);
  if (path === undefined || (await Wal.exists(disk, `${directory}/wal`))) return;
  throw new DataDirectoryError(
    `cannot use ${directory}: it is a data directory of etcd (it contains ${path}). To migrate, stop etcd and import it into a new directory: \`drydock etcd snapshot restore ${directory} --data-dir NEW\``,
  );
}
