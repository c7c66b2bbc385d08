/** The node's part of the local-path provisioner. */

import { cleanerCommand } from '../../api/storage/cleaner-pod.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { runTool } from './host-tools.ts';
import { listMountPoints } from '../runtime/isolation/mount-table.ts';

/** World-writable, because a pod may run as any user. */
const mode = 0o777;
/** The mode of a directory that was just created. */
const initialMode = 0o700;

/**
 * Creates the directory of a volume. Missing parents get mode 0700, which keeps the node's other users out. A
 * volume that has files or another owner keeps its mode.
 */
export async function createLocalPath(platform: Platform, path: string): Promise<void> {
  const { disk, files } = platform;
  await closeParent(platform, path.slice(0, path.lastIndexOf('/')));
  const found = await files.describe(path);
  if (found === undefined) await disk.makeDirectory(path);
  else if (found.user !== 0 || found.mode !== initialMode || (await disk.list(path)).length > 0) return;
  await files.setAccess(path, { mode });
}

/** Gives mode 0700 to an existing parent, such as a disk's mount point, unless it has more than volumes. */
async function closeParent({ disk, files }: Platform, parent: string): Promise<void> {
  const found = await files.describe(parent);
  if (found === undefined || (found.mode & 0o077) === 0) return;
  if (!(await disk.list(parent)).every((name) => name.startsWith('pvc-') || name === 'lost+found')) return;
  try {
    await files.setAccess(await files.resolve(parent), { mode: 0o700 });
  } catch (error) {
    // The directory belongs to another user, who has chosen its mode.
    if (!(error instanceof DiskError) || error.code !== 'EACCES') throw error;
  }
}

/** Returns why a volume's directory must not be removed, or undefined. `rm` would delete the files of a mount. */
export async function checkRemovable({ disk, files }: Platform, path: string): Promise<string | undefined> {
  if (!(await disk.exists(path))) return undefined;
  const [mountPoint] = await listMountPoints(disk, await files.resolve(path));
  return mountPoint && `cannot remove ${path} while a file system is mounted on ${mountPoint}: unmount it`;
}

/**
 * Removes the directory of a volume. Returns the error message, or undefined. It runs `rm`, which unlike
 * `Disk.removeTree` does not follow a link that a container creates in the meantime.
 */
export function removeLocalPath(platform: Platform, path: string): Promise<string | undefined> {
  return runTool(platform, cleanerCommand(path));
}
