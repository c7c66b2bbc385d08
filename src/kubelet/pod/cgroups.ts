import type { Pod } from '../../api/types/core.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { cgroupParentOf } from '../container/resources.ts';
import { listIfThere } from '../runtime/files.ts';

const root = '/sys/fs/cgroup';
/** The kernel keeps a group for a moment after its last process has ended. */
const attemptsMax = 10;
const retryMillis = 50;

/** Removes a pod's own control groups, which its runtime made above those of the containers. Its sandbox is gone. */
export async function removePodCgroups({ disk, files, clock, logger }: Platform, pod: Pod): Promise<void> {
  const parent = cgroupParentOf(pod);
  // With version 1 each controller has a hierarchy of its own, with version 2 all are one.
  for (const hierarchy of ['', ...(await listIfThere(disk, root)).map((name) => `/${name}`)]) {
    const path = `${root}${hierarchy}${parent}`;
    for (let attempt = 1; ; attempt++) {
      try {
        if ((await files.describe(path)) !== undefined) await files.removeDirectory(path);
        break;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        // A file of that hierarchy, which is no hierarchy.
        if (error.code === 'ENOTDIR') break;
        if (attempt === attemptsMax) {
          logger.warn('control group of a pod not removed', { path, problem: error.message });
          break;
        }
        await clock.sleep(retryMillis);
      }
    }
  }
}
