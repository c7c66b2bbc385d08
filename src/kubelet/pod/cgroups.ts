import type { Pod } from '../../api/types/pod.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { cgroupParentOf } from '../container/resources.ts';
import { listIfExists } from '../runtime/files.ts';

const root = '/sys/fs/cgroup';
/** A cgroup stays busy briefly after its last process exits, so removal is retried. */
const attemptsMax = 10;
const retryMillis = 50;

/**
 * Removes the pod-level cgroups that the runtime created above those of the containers. The sandbox must be
 * gone.
 */
export async function removePodCgroups({ disk, files, clock, logger }: Platform, pod: Pod): Promise<void> {
  const parent = cgroupParentOf(pod);
  // cgroup v1 has one hierarchy per controller. cgroup v2 has a single hierarchy at the root.
  for (const hierarchy of ['', ...(await listIfExists(disk, root)).map((name) => `/${name}`)]) {
    const path = `${root}${hierarchy}${parent}`;
    for (let attempt = 1; ; attempt++) {
      try {
        if ((await files.describe(path)) !== undefined) await files.removeDirectory(path);
        break;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        // The entry is a cgroup v2 control file, not a hierarchy.
        if (error.code === 'ENOTDIR') break;
        if (attempt === attemptsMax) {
          logger.warn('failed to remove pod cgroup', { path, problem: error.message });
          break;
        }
        await clock.sleep(retryMillis);
      }
    }
  }
}
