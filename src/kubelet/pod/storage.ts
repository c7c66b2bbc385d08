/** A pod's ephemeral storage: its emptyDirs on disk, and the writable layers and logs of its containers. */

import type { EmptyDirSource } from '../../api/types/volumes.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Files } from '../../platform/files.ts';
import type { ContainerStats, FilesystemUsage } from '../runtime/runtime.ts';

export interface EmptyDir extends EmptyDirSource {
  readonly name: string;
  readonly path: string;
}

export type EmptyDirUsage = Omit<EmptyDir, 'path'> & FilesystemUsage;

export type ContainerStorage = Pick<ContainerStats, 'writableLayer' | 'logs'> & { readonly name: string };

export async function measureEmptyDirs(
  files: Files,
  emptyDirs: readonly EmptyDir[],
): Promise<readonly EmptyDirUsage[]> {
  const usages: EmptyDirUsage[] = [];
  for (const { path, ...emptyDir } of emptyDirs) {
    try {
      const usage = await files.usage(path);
      usages.push({ ...emptyDir, usedBytes: usage.bytes, inodesUsed: usage.files });
    } catch (error) {
      // The pod's volumes were torn down in the meantime.
      if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
    }
  }
  return usages;
}

export function podStorageOf(
  emptyDirs: readonly EmptyDirUsage[],
  containers: readonly ContainerStorage[],
): Required<FilesystemUsage> {
  const parts = [
    ...emptyDirs.filter(({ medium }) => medium !== 'Memory'),
    ...containers.flatMap(({ writableLayer, logs }) => [writableLayer, logs]),
  ];
  return {
    usedBytes: parts.reduce((sum, part) => sum + (part?.usedBytes ?? 0), 0),
    inodesUsed: parts.reduce((sum, part) => sum + (part?.inodesUsed ?? 0), 0),
  };
}
