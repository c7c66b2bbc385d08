/**
 * Keeps a directory of the node, which has the images of other nodes and clusters, out of the volumes of containers.
 *
 * Invariant: paths are compared by their place in their file system, so that neither a symbolic link nor a bind mount,
 * such as that of a subPath, leads to the directory.
 */

import { cleanPath } from '../../base/paths.ts';
import { parentOf } from '../../platform/durable-directory.ts';
import type { Platform } from '../../platform/platform.ts';
import { findMountOf, readMountTable, type HostMount } from './isolation/mount-table.ts';
import { RuntimeError, type Mount } from './runtime.ts';

interface Place {
  readonly device: string;
  /** The path from the root of the file system. */
  readonly path: string;
}

export class HiddenDirectory {
  readonly #platform: Platform;
  readonly #path: string;

  constructor(platform: Platform, path: string) {
    this.#platform = platform;
    this.#path = path;
  }

  /** Rejects with 'InvalidArgument' if `path`, which need not exist, is in the directory. */
  async check(path: string): Promise<void> {
    const { disk, files } = this.#platform;
    let existing = path;
    while (existing !== '/' && (await files.describe(existing)) === undefined) existing = parentOf(existing);
    const table = await readMountTable(disk);
    const place = placeOf(table, await files.resolve(existing));
    if (pathFrom(placeOf(table, await files.resolve(this.#path)), place) === undefined) return;
    const message = `cannot use ${path} as a volume: it is in the image store, which all local clusters share`;
    throw new RuntimeError('InvalidArgument', message);
  }

  /** Returns the mounts of the directory `empty` that cover the directory in `mounts`. Rejects like `check`. */
  async listCovers(mounts: readonly Mount[], empty: string): Promise<readonly Mount[]> {
    const { disk, files } = this.#platform;
    const table = await readMountTable(disk);
    const hidden = placeOf(table, await files.resolve(this.#path));
    const covered = new Set<string>();
    for (const { hostPath, containerPath } of mounts) {
      if ((await files.describe(hostPath)) === undefined) continue;
      const source = await files.resolve(hostPath);
      if (pathFrom(hidden, placeOf(table, source)) !== undefined) await this.check(hostPath);
      const tops = [
        source,
        ...table.map(({ path }) => path).filter((path) => below(source, path) !== undefined),
      ];
      for (const top of tops) {
        const rest = pathFrom(placeOf(table, top), hidden);
        const path = cleanPath(`${top}/${rest}`);
        // Another mount may cover the directory already.
        if (rest !== undefined && pathFrom(hidden, placeOf(table, path)) === '')
          covered.add(cleanPath(`${containerPath}/${below(source, path)}`));
      }
    }
    if (covered.size > 0) await disk.makeDirectory(empty);
    return [...covered].map((containerPath) => ({ hostPath: empty, containerPath, readOnly: true }));
  }
}

/** `path` must be free of symbolic links. */
function placeOf(table: readonly HostMount[], path: string): Place {
  const { device = '', root = '/', path: mountPoint = '/' } = findMountOf(table, path) ?? {};
  return { device, path: cleanPath(`${root}/${below(mountPoint, path)}`) };
}

/** Returns the relative path from `outer` to `inner`, or undefined if it does not contain that. */
function pathFrom(outer: Place, inner: Place): string | undefined {
  return outer.device === inner.device ? below(outer.path, inner.path) : undefined;
}

function below(directory: string, path: string): string | undefined {
  const prefix = directory.replace(/\/?$/, '/');
  return `${path}/`.startsWith(prefix) ? path.slice(prefix.length) : undefined;
}
