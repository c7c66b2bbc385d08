/** Selects the files of a server's `manifests` directory. */

import { existsSync, readdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { compareStrings } from '../../base/order.ts';
import type { Failure } from '../../platform/lasting-errors.ts';
import { isOfLocalCluster } from '../data-directory.ts';
import { isDirectory, manifestsBelow } from '../files/manifest-directory.ts';

export interface ManifestSelection {
  /** Files outside the directory, which come first. */
  readonly addonFiles?: readonly string[];
  readonly appliesSubdirectories?: boolean | undefined;
}

export type ManifestFailure = Omit<Failure, 'component'>;

/** Returns the paths to apply, in order, and a failure for each directory that is ignored or cannot be read. */
export function selectManifests(
  directory: string,
  { addonFiles = [], appliesSubdirectories = false }: ManifestSelection,
): { readonly paths: readonly string[]; readonly failures: readonly ManifestFailure[] } {
  const paths = addonFiles.filter((path) => !isSkipped(directory, basename(path)));
  const failures: ManifestFailure[] = [];
  const isWanted = (name: string): boolean => /\.(ya?ml|json)$/.test(name) && !isSkipped(directory, name);
  const list = (path: string, read: (path: string) => readonly string[]): readonly string[] => {
    try {
      return existsSync(path) ? read(path) : [];
    } catch (error) {
      failures.push({
        object: path,
        cause: (error as Error).message,
        remedy: 'make it a readable directory',
      });
      return [];
    }
  };
  for (const name of list(directory, (path) => readdirSync(path)).toSorted(compareStrings)) {
    const path = join(directory, name);
    if (!isDirectory(path)) {
      if (isWanted(name)) paths.push(path);
    } else if (!name.startsWith('.') && !isSkipped(directory, name)) {
      const nested = list(path, manifestsBelow).filter((below) => isWanted(`${name}/${below}`));
      if (appliesSubdirectories) paths.push(...nested.map((below) => join(path, below)));
      else if (nested.length > 0) failures.push(ignoredDirectory(path, dirname(directory)));
    }
  }
  return { paths, failures };
}

/** As in k3s, `NAME.skip` disables the file `NAME`. It disables a directory too. */
function isSkipped(directory: string, relativePath: string): boolean {
  const segments = relativePath.split('/');
  return segments.some((_, i) => existsSync(`${join(directory, ...segments.slice(0, i + 1))}.skip`));
}

function ignoredDirectory(path: string, serverDirectory: string): ManifestFailure {
  // `drydock up` and `drydock init` rewrite server.json from cluster.json.
  const where = isOfLocalCluster(serverDirectory)
    ? 'in cluster.json and restart with `drydock up` or `drydock init`'
    : 'in server.json and restart the server';
  return {
    object: path,
    cause: 'its files are ignored, because this cluster does not apply subdirectories',
    remedy: `move them up, or set "appliesManifestSubdirectories": true ${where}; to keep ignoring them, create ${path}.skip`,
    isImmediate: true,
  };
}
