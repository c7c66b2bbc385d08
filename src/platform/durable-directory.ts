import { DiskError } from './errors.ts';
import type { Disk } from './disk.ts';

/**
 * Creates a directory and any missing parents so that their entries survive a power loss. A fully synced log
 * is still lost if its directory is.
 */
export async function makeDurableDirectory(disk: Disk, directory: string): Promise<void> {
  const missing: string[] = [];
  let existing = directory;
  for (; !isTop(existing) && !(await disk.exists(existing)); existing = parentOf(existing)) {
    missing.push(existing);
  }
  if (!isTop(existing)) {
    // Throws the disk's own error if the path is a file.
    await disk.makeDirectory(existing);
    // An earlier attempt may have been killed before it synced the entry of the deepest existing directory.
    await syncIfReadable(disk, parentOf(existing));
  }
  // Creates them top-down and syncs each before the next, so that only the deepest existing one can be
  // unsynced.
  for (const path of missing.toReversed()) {
    await disk.makeDirectory(path);
    await disk.syncDirectory(parentOf(path));
  }
}

/**
 * Syncs a directory, ignoring EACCES: this process has created nothing in a directory that it cannot read.
 */
async function syncIfReadable(disk: Disk, directory: string): Promise<void> {
  try {
    await disk.syncDirectory(directory);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'EACCES') throw error;
  }
}

/** Returns the parent of a path that has no trailing slash. The topmost parent of a relative path is `.`. */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash < 0) return '.';
  return slash === 0 ? '/' : path.slice(0, slash);
}

function isTop(path: string): boolean {
  return path === '.' || path === '/';
}
