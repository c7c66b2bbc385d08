import type { VolumeMount } from '../../api/types/volumes.ts';
import { compareStrings } from '../../base/order.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { expandVariables, variablesIn } from '../pod/environment.ts';
import { checkRelativePath } from '../pod/paths.ts';
import type { NewDirectories } from './new-directories.ts';
import { VolumeError } from './volume.ts';

/**
 * Returns the mount's `subPath` or expanded `subPathExpr`, or '' for the whole volume. Throws a VolumeError.
 */
export function expandSubPath(
  { subPath = '', subPathExpr = '' }: VolumeMount,
  environment: Readonly<Record<string, string>>,
): string {
  const missing = variablesIn(subPathExpr).filter(
    (name) => !Object.hasOwn(environment, name) || environment[name] === '',
  );
  if (missing.length > 0)
    throw new VolumeError(`missing value for ${[...new Set(missing)].toSorted(compareStrings).join(', ')}`);
  const path = subPathExpr === '' ? subPath : expandVariables(subPathExpr, environment);
  const problem = checkRelativePath(path);
  if (problem !== undefined) throw new VolumeError(`invalid subPath ${JSON.stringify(path)}: ${problem}`);
  return path;
}

/**
 * Resolves a volume's `subPath` to a path without symbolic links, creating missing directories. Rejects with
 * a VolumeError if it leaves the volume, because containers can plant links to the node's files there (V4 in
 * volume.ts).
 */
export async function resolveSubPath(
  platform: Platform,
  newDirectories: NewDirectories,
  volumePath: string,
  subPath: string,
): Promise<string> {
  try {
    return await walkSubPath(platform, newDirectories, volumePath, subPath);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new VolumeError(`failed to prepare subPath ${JSON.stringify(subPath)}: ${error.message}`, {
      cause: error,
    });
  }
}

async function walkSubPath(
  { disk, files }: Platform,
  newDirectories: NewDirectories,
  volumePath: string,
  subPath: string,
): Promise<string> {
  const root = await files.resolve(volumePath);
  const volume = await files.describe(root);
  let at = root;
  for (const name of subPath.split('/')) {
    if (name === '' || name === '.') continue;
    const next = `${asPrefix(at)}${name}`;
    const parentPath = at;
    await newDirectories.ensure(next, async () => {
      await files.withPinned(parentPath, async (parent) => {
        if (parent.type !== 'directory')
          throw new VolumeError(`subPath ${JSON.stringify(subPath)} has a parent that is not a directory`);
        await disk.makeDirectory(`${parent.path}/${name}`);
      });
      // Give the new directory the same permissions as the volume.
      if (volume !== undefined)
        await files.withPinned(next, (created) => created.setAccess({ mode: volume.mode }));
    });
    at = await files.resolve(next);
    if (at !== root && !at.startsWith(asPrefix(root)))
      throw new VolumeError(`subPath ${JSON.stringify(subPath)} leads outside its volume`);
  }
  return at;
}

function asPrefix(directory: string): string {
  return directory === '/' ? directory : `${directory}/`;
}
