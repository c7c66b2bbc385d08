import type { HostPathSource } from '../../api/types/volumes.ts';
import type { FileType } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';
import { RuntimeError, type Runtime } from '../runtime/runtime.ts';
import { VolumeError } from './volume.ts';
import type { VolumeContext, VolumeKind } from './volume.ts';

const directoryMode = 0o755;
const fileMode = 0o644;

/** The file type that each hostPath type requires, and its name in error messages. */
const requiredTypes: Readonly<Record<string, readonly [type: FileType, noun: string] | undefined>> = {
  Directory: ['directory', 'directory'],
  DirectoryOrCreate: ['directory', 'directory'],
  File: ['file', 'file'],
  FileOrCreate: ['file', 'file'],
  Socket: ['socket', 'socket file'],
  CharDevice: ['character-device', 'character device'],
  BlockDevice: ['block-device', 'block device'],
};

/** A file or directory on the node. */
export const hostPath: VolumeKind = {
  source: 'hostPath',
  async prepare({ hostPath: source }, context) {
    return { path: await prepareHostPath(context, source!) };
  },
};

/**
 * Checks the path against its hostPath type, creating it if the type allows, and returns it. Rejects with a
 * VolumeError on a mismatch.
 */
export async function prepareHostPath(
  { platform, newDirectories }: VolumeContext,
  { path, type = '' }: HostPathSource,
): Promise<string> {
  if (newDirectories.check !== undefined) await newDirectories.check(path);
  // Container runtimes also create a missing source without a type as a directory.
  if (type === '' || type === 'DirectoryOrCreate')
    await newDirectories.ensure(path, () => makeDirectory(platform, path));
  if (type === '') return path;
  const required = requiredTypes[type];
  if (required === undefined) throw new VolumeError(`unknown hostPath type ${JSON.stringify(type)}`);
  const found = await platform.files.describe(path);
  if (found === undefined && type === 'FileOrCreate') await makeFile(platform, path);
  else if (found?.type !== required[0])
    throw new VolumeError(`hostPath type check failed: ${path} is not a ${required[1]}`);
  return path;
}

/** Returns the runtime's check of host paths, with its rejections as VolumeErrors. */
export function adaptHostPathCheck(check: Runtime['checkHostPath']): Runtime['checkHostPath'] {
  if (check === undefined) return undefined;
  return (path) =>
    check(path).catch((error: unknown) => {
      throw error instanceof RuntimeError ? new VolumeError(error.message, { cause: error }) : error;
    });
}

async function makeDirectory({ disk, files }: Platform, path: string): Promise<void> {
  await disk.makeDirectory(path);
  await files.setAccess(path, { mode: directoryMode });
}

async function makeFile({ disk, files }: Platform, path: string): Promise<void> {
  await (await disk.open(path, 'create', fileMode)).close();
  await files.setAccess(path, { mode: fileMode });
}
