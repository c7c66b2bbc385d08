import type { Disk } from '../../platform/disk.ts';
import { listIfExists, removeIfExists } from './files.ts';

/**
 * Locates a container log. `0.log` is the current file. `0.log.1`, `0.log.2` and so on are rotated files,
 * with the newest having the highest number.
 */
export interface LogFile {
  /** An absolute path. */
  readonly directory: string;
  readonly name: string;
}

/** Upstream's mode, with which a log shipper in the group root can read the files. */
export const logFileMode = 0o640;

export function rotatedPath(path: string, rotation: number): string {
  return `${path}.${rotation}`;
}

/**
 * Returns the rotation numbers of the log `name` that occur in the directory listing `names`, in ascending
 * order.
 */
export function rotationsOf(name: string, names: readonly string[]): readonly number[] {
  return names
    .filter((each) => each.startsWith(`${name}.`))
    .map((each) => Number(each.slice(name.length + 1)))
    .filter((rotation) => Number.isSafeInteger(rotation))
    .sort((a, b) => a - b);
}

export async function removeLog(disk: Disk, { directory, name }: LogFile): Promise<void> {
  const path = `${directory}/${name}`;
  const rotations = rotationsOf(name, await listIfExists(disk, directory));
  for (const file of [path, ...rotations.map((rotation) => rotatedPath(path, rotation))]) {
    await removeIfExists(disk, file);
  }
}

export function logFileAt(path: string): LogFile {
  const slash = path.lastIndexOf('/');
  return { directory: path.slice(0, slash), name: path.slice(slash + 1) };
}
