import type { Files } from '../../platform/files.ts';

/** Two directories count as being on one disk if their sizes are equal, and their free space differs by less than this. */
const sameDiskShare = 0.05;

/** Rejects with a DiskError if a directory is missing. */
export async function isOnSameDisk(files: Files, first: string, second: string): Promise<boolean> {
  const [a, b] = await Promise.all([files.space(first), files.space(second)]);
  return a.totalBytes === b.totalBytes && Math.abs(a.freeBytes - b.freeBytes) < a.totalBytes * sameDiskShare;
}
