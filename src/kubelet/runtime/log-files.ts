import type { Disk } from '../../platform/disk.ts';
import { listIfExists, removeIfExists } from './files.ts';

/** The files of one log: `0.log` is written; `0.log.1`, `0.log.2` … came before it, the highest number last. */
export interface LogFile {
  /** Absolute. */
  readonly directory: string;
  readonly name: string;
}

export function rotatedPath(path: string, rotation: number): string {
  return `${path}.${rotation}`;
}

/** The numbers of the rotated files of log `name` among the names of its folder, ascending. */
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
