import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { readMountTable } from '../../kubelet/runtime/isolation/mount-table.ts';
import { OsDisk } from '../../platform/os/disk/os-disk.ts';

/**
 * Returns the mount points at or below `paths`, which can be neither removed nor renamed. A path that is itself a
 * symbolic link is not followed.
 */
export async function findMountPoints(paths: readonly string[]): Promise<readonly string[]> {
  const mounted = [...new Set((await readMountTable(new OsDisk())).map(({ path }) => path))];
  return paths
    .filter((path) => existsSync(path))
    .flatMap((path) => {
      const real = join(realpathSync(dirname(path)), basename(path));
      return mounted
        .filter((each) => `${each}/`.startsWith(`${real}/`))
        .map((each) => path + each.slice(real.length));
    });
}
