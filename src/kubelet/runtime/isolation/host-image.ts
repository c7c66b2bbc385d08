/**
 * Decides which of the node's files the image "host" has.
 *
 * Invariants:
 * - I1: The image has only the directories of installed software. Data that is anywhere else is absent, even if it
 *   is created while the container runs.
 * - I2: In those directories, drydock's own paths and the files of /etc that not every user may read are masked. If
 *   they cannot be listed, the container does not start.
 */

import { embedFile } from '../../../embed/embed-file.ts';
import type { Platform } from '../../../platform/platform.ts';
import { RuntimeError } from '../runtime.ts';
import { runScript } from './host-access.ts';
import { findMountOf, isWithin, readMountTable } from './mount-table.ts';

export interface HostImageOptions {
  /** Directories that the image has besides the system's, such as those of Node.js. They need not exist. */
  readonly programDirectories?: readonly string[] | undefined;
  /**
   * Returns absolute paths that the image must not have. Copies whose names only add a suffix, such as `server.old`,
   * are masked too. It is called for each container. @throws RuntimeError
   */
  readonly privatePaths?: (() => readonly string[]) | undefined;
}

export interface HostImage {
  /** The host's directories that the image has, at the same paths. None contains another. */
  readonly directories: readonly { readonly path: string; readonly isCopyOnWrite: boolean }[];
  /** The paths in those directories that an empty directory or file covers. None contains another. */
  readonly masks: readonly { readonly path: string; readonly isDirectory: boolean }[];
}

export const systemDirectories =
  '/bin /etc /lib /lib32 /lib64 /libx32 /sbin /usr /gnu /nix /home/linuxbrew/.linuxbrew'.split(' ');

/**
 * Arguments: the directories to show, `--`, and the private paths. Prints paths without symbolic links, each after a
 * letter: `s` to show, and to mask a `d`irectory, a `f`ile or a `m`issing path. find exits with 1 if a file vanishes.
 */
const script = embedFile(import.meta, 'host-image.sh');

/** Inspects the host for one container. `isInUserNamespace` is set if the image is mounted in one. */
export async function inspectHostImage(
  { disk, processes }: Platform,
  { programDirectories = [], privatePaths, toolPath }: HostImageOptions & { readonly toolPath: string },
  isInUserNamespace: boolean,
): Promise<HostImage> {
  const args = [...systemDirectories, ...programDirectories, '--', ...(privatePaths?.() ?? [])];
  const { exitCode, stdout, stderr } = await runScript(processes, toolPath, script, ...args);
  if (exitCode !== 0) {
    const cause = stderr || 'find is not installed';
    throw new RuntimeError('StartFailed', `cannot list the private files of the image "host": ${cause}`);
  }
  const found = stdout.split('\0').map((line) => ({ kind: line[0] ?? '', path: line.slice(1) }));
  const table = await readMountTable(disk);
  const directories = outermost(found.filter(({ kind }) => kind === 's')).map(({ path }) => ({
    path,
    // A user namespace may not uncover what is below a mount, so it cannot use such a directory as a layer.
    isCopyOnWrite:
      !isInUserNamespace || !table.some((mount) => mount.path !== path && isWithin(mount.path, path)),
  }));
  const needsMask = ({ kind, path }: (typeof found)[number]): boolean => {
    const directory = directories.find((each) => isWithin(path, each.path));
    if (directory === undefined || kind === 's') return false;
    // The mount point of a missing path would be created on the host.
    if (!directory.isCopyOnWrite) return kind !== 'm';
    // A layer lacks the file systems that are mounted below it.
    return findMountOf(table, path) === findMountOf(table, directory.path);
  };
  const masks = outermost(found.filter(needsMask));
  return { directories, masks: masks.map(({ kind, path }) => ({ path, isDirectory: kind !== 'f' })) };
}

function outermost<T extends { readonly path: string }>(entries: readonly T[]): readonly T[] {
  const kept: T[] = [];
  for (const entry of entries.toSorted((a, b) => a.path.length - b.path.length))
    if (!kept.some(({ path }) => isWithin(entry.path, path))) kept.push(entry);
  return kept;
}
