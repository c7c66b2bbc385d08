import { concatBytes, decodeUtf8 } from '../../base/bytes.ts';
import { searchPath } from '../../linux/network-commands.ts';
import type { Disk } from '../../platform/disk.ts';
import { ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { openIfExists } from '../runtime/files.ts';

const chunkBytes = 256 * 1024;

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
    await unmount(platform, mountPoints.toReversed());
    mountPoints = await listMountPoints(disk, resolved);
  }
  if (mountPoints.length === 0) return await disk.removeTree(directory);
  logger.warn('pod directory not removed because it contains a mount', { mountPoint: mountPoints[0]! });
}

/** Returns the mount points below `directory`, in the order in which they were mounted. */
async function listMountPoints(disk: Disk, directory: string): Promise<readonly string[]> {
  const file = await openIfExists(disk, '/proc/self/mountinfo');
  if (file === undefined) return [];
  const chunks: Uint8Array[] = [];
  try {
    // Files in /proc report a size of 0.
    for (let offset = 0; ; offset += chunks.at(-1)!.length) {
      const chunk = await file.read(offset, chunkBytes);
      if (chunk.length === 0) break;
      chunks.push(chunk);
    }
  } finally {
    await file.close();
  }
  return decodeUtf8(concatBytes(chunks))
    .split('\n')
    .map((line) => unescapeOctal(line.split(' ')[4] ?? ''))
    .filter((path) => path.startsWith(`${directory}/`));
}

function unescapeOctal(text: string): string {
  return text.replaceAll(/\\([0-7]{3})/g, (_escape, code: string) => String.fromCodePoint(parseInt(code, 8)));
}

/** Tries to detach the mounts. The caller checks the result in the mount table. */
async function unmount({ processes }: Platform, mountPoints: readonly string[]): Promise<void> {
  try {
    const child = await processes.spawn({
      command: ['umount', '--lazy', '--no-canonicalize', '--', ...mountPoints],
      environment: { PATH: searchPath },
      workingDirectory: '/',
      output() {},
    });
    await child.exited;
  } catch (error) {
    if (!(error instanceof ProcessError)) throw error;
  }
}
