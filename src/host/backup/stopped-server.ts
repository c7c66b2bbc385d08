import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import type { StoppedServer } from '../../cluster/backup/replace-data.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { findMountPoints } from '../files/mount-points.ts';
import { requireStopped } from '../server/server-files.ts';
import { checkDirectoryVersion } from '../files/directory-format.ts';

/** Returns the server in a directory of this machine, for a restore or a recovery. @throws UserError */
export function stoppedServerIn(directory: string): StoppedServer {
  checkDirectoryVersion('server', directory);
  return {
    platform: createOsPlatform({ hostname: 'restore' }),
    directory,
    async requireReplaceable(names) {
      await requireStopped(directory, 'server');
      if (names.length > 0) await rejectMountPoints(names.map((name) => join(directory, name)));
    },
  };
}

/** A mount point cannot be set aside, so a committed replacement could never be completed. */
async function rejectMountPoints(paths: readonly string[]): Promise<void> {
  const mounted = (await findMountPoints(paths)).find((path) => paths.includes(path));
  if (mounted === undefined) return;
  throw new UserError(
    `cannot replace ${mounted}, because a file system is mounted on it: move its files to the disk of the data directory, unmount it, and run this again`,
  );
}
