import type { Disk } from '../../platform/disk.ts';
import type { Platform } from '../../platform/platform.ts';
import { readProcFile, runTool } from './host-tools.ts';

/**
 * Removes a pod's directory. Mount propagation lets a container leave a mount in it, and the data on such a
 * mount is not the pod's (V3 in volume.ts). So mounts are detached first, and the directory stays if one
 * cannot be detached.
 */
export async function removePodDirectory(platform: Platform, directory: string): Promise<void> {
  const { disk, files, logger } = platform;
  if (!(await disk.exists(directory))) return;
  const resolved = await files.resolve(directory);
  let mountPoints = await listMountPoints(disk, resolved);
  if (mountPoints.length > 0) {
    await runTool(platform, ['umount', '--lazy', '--no-canonicalize', '--', ...mountPoints.toReversed()]);
    mountPoints = await listMountPoints(disk, resolved);
  }
  if (mountPoints.length === 0) return await disk.removeTree(directory);
  logger.warn('pod directory not removed because it contains a mount', { mountPoint: mountPoints[0]! });
}

/** Returns the mount points below `directory`, in the order in which they were mounted. */
async function listMountPoints(disk: Disk, directory: string): Promise<readonly string[]> {
  return (await readProcFile(disk, '/proc/self/mountinfo'))
    .split('\n')
    .map((line) => unescapeOctal(line.split(' ')[4] ?? ''))
    .filter((path) => path.startsWith(`${directory}/`));
}

function unescapeOctal(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_escape, code: string) => String.fromCodePoint(parseInt(code, 8)));
}
