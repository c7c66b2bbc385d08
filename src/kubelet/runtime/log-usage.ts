import type { Disk } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';
import { listIfExists, openIfExists } from './files.ts';
import { rotatedPath, rotationsOf } from './log-files.ts';
import type { LogFile } from './log-files.ts';
import type { FilesystemUsage } from './runtime.ts';

/** Returns the size of a file in bytes, or undefined if it does not exist. */
export async function readFileSize(disk: Disk, path: string): Promise<number | undefined> {
  const file = await openIfExists(disk, path);
  return await file?.size().finally(() => file.close());
}

/** Measures a container's log with its rotated files. Returns undefined if the disk fails. */
export async function measureLog(
  disk: Disk,
  { directory, name }: LogFile,
): Promise<FilesystemUsage | undefined> {
  const path = `${directory}/${name}`;
  const usage = { usedBytes: 0, inodesUsed: 0 };
  try {
    const rotations = rotationsOf(name, await listIfExists(disk, directory));
    for (const file of [path, ...rotations.map((rotation) => rotatedPath(path, rotation))]) {
      const sizeBytes = await readFileSize(disk, file);
      if (sizeBytes === undefined) continue;
      usage.usedBytes += sizeBytes;
      usage.inodesUsed++;
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return undefined;
  }
  return usage;
}
