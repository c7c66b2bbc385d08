/**
 * The directory in which all local clusters of a user store their images.
 *
 *   layers/NAME           An unpacked layer. The files `NAME.*` beside it belong to it.
 *   blobs/                The configs of the images.
 *   clusters/ID/*.json    The lists of one cluster (shared-storage.ts).
 *   scratch/              The downloads of commands, and the layers that are being deleted.
 *
 * Invariants:
 * - S1: A layer or a config is removed only if no list of any cluster names it.
 * - S2: A process that adds an image holds `content.lock` in shared mode until the image is in a list. A removal holds
 *   it exclusively.
 * - S3: A list changes only under `lists.lock`, which a removal holds too. That lock is taken last, and only briefly.
 * - S4: Layers, configs and lists appear and disappear by a rename, so a crash leaves only unreferenced files.
 */

import { DiskError } from '../../../../platform/errors.ts';
import type { Platform } from '../../../../platform/platform.ts';
import { listIfExists, removeIfExists } from '../../files.ts';
import { RuntimeError } from '../../runtime.ts';
import { blobPath } from '../blob-download.ts';
import { allLayersOf, layerNameLength, readImageList, type StoredImage } from '../image-list.ts';
import { LayerTools, type LayerToolsOptions } from '../layer-tools.ts';
import { withFileLock, type FileLock } from './file-lock.ts';

/** How long a process waits for another one to unpack a layer or to finish a change. */
const lockSecondsMax = 600;

export const importedList = 'imported.json';
export const pulledSuffix = '.pulled.json';
export const heldSuffix = '.held.json';

export interface Sweep {
  /** Limits the removal to the files of these images. By default it includes what interrupted processes have left. */
  readonly candidates?: readonly StoredImage[];
  readonly waitSecondsMax?: number;
  /** Runs under both locks, before the lists are read. */
  readonly prepare?: () => Promise<void>;
}

export class SharedDirectory {
  readonly path: string;
  readonly #platform: Platform;
  readonly #tools: LayerTools;
  readonly #toolPath: string;

  constructor(platform: Platform, path: string, options: LayerToolsOptions) {
    this.path = path;
    this.#platform = platform;
    this.#tools = new LayerTools(platform, options);
    this.#toolPath = options.toolPath;
  }

  /** Runs `work`, during which no file is removed from the store. */
  retainingContent<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return this.#locked({ path: `${this.path}/content.lock`, mode: 'shared', signal }, work);
  }

  changingLists<T>(work: () => Promise<T>): Promise<T> {
    return this.#locked({ path: `${this.path}/lists.lock`, mode: 'exclusive' }, work);
  }

  /** Call it within `retainingContent`, because a removal deletes the lock file. */
  changingLayer<T>(layer: string, signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return this.#locked({ path: `${layer}.lock`, mode: 'exclusive', signal }, work);
  }

  /** Returns a new path in `scratch/`. */
  createScratchPath(): string {
    return `${this.path}/scratch/${this.#platform.random.bytes(8).toHex()}`;
  }

  /** Returns the directories of the clusters' lists. */
  async listClusters(): Promise<readonly string[]> {
    const names = await listIfExists(this.#platform.disk, `${this.path}/clusters`);
    return names.map((name) => `${this.path}/clusters/${name}`);
  }

  /** Returns a cluster's lists whose file names end in `suffix`, by file name. */
  async readLists(cluster: string, suffix: string): Promise<ReadonlyMap<string, readonly StoredImage[]>> {
    const { disk } = this.#platform;
    const lists = new Map<string, readonly StoredImage[]>();
    for (const name of (await listIfExists(disk, cluster)).filter((each) => each.endsWith(suffix))) {
      try {
        lists.set(name, await readImageList(disk, `${cluster}/${name}`));
      } catch (error) {
        if (!(error instanceof SyntaxError)) throw error;
        const remedy = 'remove it, and import its images again';
        throw new RuntimeError('ImagePull', `the image list ${cluster}/${name} is damaged: ${remedy}`);
      }
    }
    return lists;
  }

  /** Removes the layers and configs that no list names, and returns the number of those layers. */
  async sweep({ candidates, waitSecondsMax = lockSecondsMax, prepare }: Sweep): Promise<number> {
    const { disk } = this.#platform;
    const trash = this.createScratchPath();
    const lock = { path: `${this.path}/content.lock`, mode: 'exclusive', waitSecondsMax } as const;
    const count = await this.#locked(lock, () =>
      this.changingLists(async () => {
        await prepare?.();
        const leftovers = candidates === undefined ? await listIfExists(disk, `${this.path}/scratch`) : [];
        await disk.makeDirectory(trash);
        for (const name of leftovers)
          await disk.rename(`${this.path}/scratch/${name}`, `${trash}/scratch-${name}`).catch(ignoreMissing);
        return await this.#moveUnused(candidates, trash);
      }),
    );
    // Deleting takes long, and needs no lock, because nothing refers to these paths.
    await this.#tools.removeTree(trash).catch(async (error: unknown) => {
      // Another removal may have taken over these files.
      if (!(error instanceof DiskError) || (await disk.exists(trash))) throw error;
    });
    return count;
  }

  async #moveUnused(candidates: Sweep['candidates'], trash: string): Promise<number> {
    const { disk } = this.#platform;
    const listed: StoredImage[] = [];
    for (const cluster of await this.listClusters())
      listed.push(...[...(await this.readLists(cluster, '.json')).values()].flat());
    const findUnused = async (
      directory: string,
      keyOf: (name: string) => string,
      keysOf: (image: StoredImage) => readonly string[],
    ): Promise<readonly string[]> => {
      const [used, allowed] = [
        new Set(listed.flatMap(keysOf)),
        candidates && new Set(candidates.flatMap(keysOf)),
      ];
      const names = await listIfExists(disk, directory);
      return names.filter((name) => !used.has(keyOf(name)) && allowed?.has(keyOf(name)) !== false);
    };
    const [layers, blobs] = [`${this.path}/layers`, `${this.path}/blobs`];
    const entries = await findUnused(layers, (name) => name.slice(0, layerNameLength), allLayersOf);
    const directories = entries.filter((name) => name.length === layerNameLength);
    for (const name of directories) await disk.rename(`${layers}/${name}`, `${trash}/${name}`);
    // A layer must never exist without its index, even after a power loss.
    await disk.syncDirectory(layers);
    for (const name of entries.filter((each) => each.length !== layerNameLength))
      await disk.rename(`${layers}/${name}`, `${trash}/${name}`);
    const configs = await findUnused(
      blobs,
      (name) => `${blobs}/${name}`,
      ({ id }) => [blobPath(blobs, id)],
    );
    for (const name of configs) await removeIfExists(disk, `${blobs}/${name}`);
    return directories.length;
  }

  #locked<T>(lock: Omit<FileLock, 'waitSecondsMax'> & Partial<FileLock>, work: () => Promise<T>): Promise<T> {
    const host = { processes: this.#platform.processes, toolPath: this.#toolPath };
    return withFileLock(host, { waitSecondsMax: lockSecondsMax, ...lock }, work);
  }
}

/** A command removes its own scratch directory without a lock. */
function ignoreMissing(error: unknown): void {
  if (!(error instanceof DiskError) || error.code !== 'ENOENT') throw error;
}

/** Reports whether an image of a cluster's list is only a leftover: another import has its name, and no node holds it. */
export function isSuperseded(image: StoredImage, held: ReadonlyMap<string, readonly StoredImage[]>): boolean {
  return image.importedNames.length === 0 && ![...held.values()].flat().some(({ id }) => id === image.id);
}
