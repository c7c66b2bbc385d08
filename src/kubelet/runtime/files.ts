import type { Disk, DiskFile } from '../../platform/disk.ts';
import { DiskError } from '../../platform/errors.ts';

/** Reads a whole file. Returns undefined if it does not exist. */
export function readFileIfExists(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  return readTail(disk, path, Infinity);
}

/**
 * Reads a file that `writeFileAtomically` wrote, for a caller that relies on it to survive a power loss. It syncs the
 * directory, because the writer may have been killed before it did.
 */
export async function readDurableFile(disk: Disk, path: string): Promise<Uint8Array | undefined> {
  const bytes = await readFileIfExists(disk, path);
  if (bytes !== undefined) await disk.syncDirectory(path.slice(0, path.lastIndexOf('/')));
  return bytes;
}

/** Reads the last `bytesMax` bytes of a file. Returns undefined if it does not exist. */
export async function readTail(disk: Disk, path: string, bytesMax: number): Promise<Uint8Array | undefined> {
  await using file = await openIfExists(disk, path);
  if (file === undefined) return undefined;
  const size = await file.size();
  return await file.read(Math.max(0, size - bytesMax), Math.min(size, bytesMax));
}

/** Replaces the file's contents atomically and durably. */
export async function writeFileAtomically(
  disk: Disk,
  directory: string,
  name: string,
  bytes: Uint8Array,
): Promise<void> {
  const temporaryPath = `${directory}/${name}.draft`;
  const file = await openEmpty(disk, temporaryPath);
  try {
    await file.write(0, bytes);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporaryPath, `${directory}/${name}`);
  await disk.syncDirectory(directory);
}

/** Creates or truncates the file at `path` and opens it for writing. `mode` applies to a new file. */
export async function openEmpty(disk: Disk, path: string, mode?: number): Promise<DiskFile> {
  try {
    return await disk.open(path, 'create', mode);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'EEXIST') throw error;
  }
  const file = await disk.open(path, 'update');
  try {
    await file.truncate(0);
  } catch (error) {
    await file.close();
    throw error;
  }
  return file;
}

export async function openIfExists(
  disk: Disk,
  path: string,
  access: 'read' | 'update' = 'read',
): Promise<DiskFile | undefined> {
  try {
    return await disk.open(path, access);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
    throw error;
  }
}

export async function removeIfExists(disk: Disk, path: string): Promise<void> {
  try {
    await disk.remove(path);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
  }
}

/** Lists a directory. Returns an empty list if it does not exist. */
export async function listIfExists(disk: Disk, directory: string): Promise<readonly string[]> {
  try {
    return await disk.list(directory);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return [];
    throw error;
  }
}
