import { encodeUtf8 } from '../../../../base/bytes.ts';
import { Semaphore } from '../../../../base/semaphore.ts';
import { openEmpty, readFileIfExists, removeIfExists, writeFileAtomically } from '../../files.ts';
import { readKernelFile } from '../../isolation/host-access.ts';
import { readIdMaps } from '../../isolation/id-maps.ts';
import { blobPath, digestOf, removeDrafts } from '../blob-download.ts';
import {
  findImage,
  layerFormat,
  layerNameOf,
  mergeLists,
  readImageList,
  withName,
  withoutNames,
  writeImageList,
  type ImageContent,
  type Origin,
  type StoredImage,
} from '../image-list.ts';
import type { ImageStorage, LayerRequest, StorageContext } from '../image-storage.ts';
import { LockTimeoutError } from './file-lock.ts';
import {
  heldSuffix,
  importedList,
  isSuperseded,
  pulledSuffix,
  type SharedDirectory,
} from './shared-directory.ts';

export interface SharedPlace {
  readonly store: SharedDirectory;
  /** The directory with the lists of the node's cluster. */
  readonly cluster: string;
  readonly node: string;
  /** A directory that only this process uses, so that a node which cannot reach a registry delays no other. */
  readonly downloads: string;
}

/** How long a removal waits for pulls and imports. After that, it leaves the files to `drydock image prune`. */
const removalWaitSecondsMax = 10;

/**
 * The images of a node of a local cluster, whose files are in the user's shared directory. The node has the images of
 * its cluster's `imported.json`, and those of its own `NODE.pulled.json`. `NODE.held.json` lists the images of its
 * containers, whose files stay even if their names are removed.
 *
 * Invariants:
 * - A pulled image is visible only to its node, because only that node has the record of the credentials.
 * - A pull uses a stored layer without downloading it only if the same repository has served it before. It always
 *   downloads the config. So a manifest that merely names the digests of a private image gives no access to it.
 * - An import removes its name from the nodes' lists. If both lists have a tag, the node's is therefore the newer one.
 */
export class SharedStorage implements ImageStorage {
  readonly directory: string;
  readonly downloads: string;
  readonly layerSeed: string;
  images: readonly StoredImage[] = [];
  readonly #context: StorageContext;
  readonly #place: SharedPlace;
  /** Orders the reads and changes of this process, so that a slow read cannot undo a change. */
  readonly #turns = new Semaphore(1);
  #held: readonly StoredImage[] | undefined;

  static async open(context: StorageContext, place: SharedPlace): Promise<SharedStorage> {
    return new SharedStorage(context, place, await describeOwners(context));
  }

  private constructor(context: StorageContext, place: SharedPlace, owners: string) {
    this.#context = context;
    this.#place = place;
    this.directory = place.store.path;
    this.downloads = place.downloads;
    this.layerSeed = `format ${layerFormat} ${owners}`;
  }

  load(): Promise<void> {
    return this.#turns.run(() => this.#load());
  }

  async #load(): Promise<void> {
    // An import changes the cluster's list first, so this order never misses a name that moves.
    const pulled = await this.#read(this.#pulledList);
    this.images = mergeLists(await this.#read(importedList), pulled);
  }

  /** Adds up the sizes of the archives, because every node would otherwise walk the whole store. */
  usedBytes(): Promise<number> {
    return Promise.resolve(this.images.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
  }

  installing<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return this.#place.store.retainingContent(signal, work);
  }

  async hasLayer({ path, repository }: LayerRequest): Promise<boolean> {
    const { disk } = this.#context.platform;
    if (!(await disk.exists(path))) return false;
    return repository === undefined || (await disk.exists(sourceMarkOf(path, repository)));
  }

  addLayer({ path, repository, signal }: LayerRequest, unpack: () => Promise<void>): Promise<void> {
    const { disk } = this.#context.platform;
    return this.#place.store.changingLayer(path, signal, async () => {
      if (!(await disk.exists(path))) await unpack();
      if (repository !== undefined) await (await openEmpty(disk, sourceMarkOf(path, repository))).close();
    });
  }

  record(content: ImageContent, name: string, origin: Origin): Promise<boolean> {
    const { disk } = this.#context.platform;
    const { store, cluster } = this.#place;
    return this.#change(async () => {
      await this.#publishConfig(content.id);
      if (!(await this.#isComplete(content))) return false;
      // The process that unpacked a layer may have been killed before it synced the directory.
      await disk.syncDirectory(`${this.directory}/layers`);
      const list = origin === 'imported' ? importedList : this.#pulledList;
      const images = withName(await this.#read(list), content, name, origin);
      // The nodes hold the layers that their containers use, so no list has to retire them.
      await this.#write(
        list,
        images.map((image) => ({ ...image, retiredLayers: [] })),
      );
      if (origin === 'imported')
        for (const [each, pulled] of await store.readLists(cluster, pulledSuffix))
          if (pulled.some(({ tags }) => tags.includes(name)))
            await this.#write(each, withoutNames(pulled, [name]));
      return true;
    });
  }

  /** Garbage collection removes an imported image only if the whole cluster has no more use for it. */
  async remove(image: string, isByUser: boolean): Promise<void> {
    const { locks, platform } = this.#context;
    const { store, cluster } = this.#place;
    const candidates: StoredImage[] = [];
    await this.#change(async () => {
      await this.#load();
      const id = findImage(this.images, image)?.id;
      const held = await store.readLists(cluster, heldSuffix);
      for (const list of [this.#pulledList, importedList]) {
        const images = await this.#read(list);
        const removed = images.find((each) => each.id === id);
        if (removed === undefined || (list === importedList && !isByUser && !isSuperseded(removed, held)))
          continue;
        await this.#write(
          list,
          images.filter((each) => each !== removed),
        );
        candidates.push(removed);
      }
    });
    if (!isByUser && (await platform.disk.exists(this.downloads)))
      await removeDrafts(platform.disk, this.downloads, locks, 0);
    if (candidates.length === 0) return;
    try {
      await store.sweep({ candidates, waitSecondsMax: removalWaitSecondsMax });
    } catch (error) {
      if (!(error instanceof LockTimeoutError)) throw error;
      const fields = { image, remedy: 'run `drydock image prune`' };
      platform.logger.warn('the files of a removed image remain, because the store is busy', fields);
    }
  }

  removeRetiredLayers(): Promise<void> {
    return Promise.resolve();
  }

  readonly hold = (usedIds: ReadonlySet<string>): Promise<void> =>
    this.#turns.run(async () => {
      const list = this.#place.node + heldSuffix;
      const before = (this.#held ??= await this.#read(list));
      const kept = before.filter(({ id }) => usedIds.has(id));
      const findNew = (): readonly StoredImage[] =>
        this.images.filter(
          ({ id, layers }) =>
            usedIds.has(id) && !kept.some((each) => each.id === id && each.layers[0] === layers[0]),
        );
      if (kept.length === before.length && findNew().length === 0) return;
      await this.#place.store.changingLists(async () => {
        // An image that a list still has under this lock is complete.
        await this.#load();
        const held = [...kept, ...findNew()];
        this.#held = undefined;
        await this.#write(list, held);
        this.#held = held;
      });
    });

  /** Moves a downloaded config into the store. */
  async #publishConfig(id: string): Promise<void> {
    const { disk } = this.#context.platform;
    const bytes = await readFileIfExists(disk, blobPath(this.downloads, id));
    if (bytes === undefined) return;
    const blobs = `${this.directory}/blobs`;
    await writeFileAtomically(disk, blobs, blobPath(blobs, id).slice(blobs.length + 1), bytes);
    await removeIfExists(disk, blobPath(this.downloads, id));
  }

  async #isComplete({ id, layers }: ImageContent): Promise<boolean> {
    const paths = [blobPath('blobs', id), ...layers.map((name) => `layers/${name}`)];
    for (const path of paths)
      if (!(await this.#context.platform.disk.exists(`${this.directory}/${path}`))) return false;
    return true;
  }

  #change<T>(work: () => Promise<T>): Promise<T> {
    return this.#turns.run(async () => {
      const result = await this.#place.store.changingLists(work);
      await this.#load();
      return result;
    });
  }

  get #pulledList(): string {
    return this.#place.node + pulledSuffix;
  }

  #read(list: string): Promise<readonly StoredImage[]> {
    return readImageList(this.#context.platform.disk, `${this.#place.cluster}/${list}`);
  }

  #write(list: string, images: readonly StoredImage[]): Promise<void> {
    return writeImageList(this.#context.platform.disk, this.#place.cluster, list, images);
  }
}

/** Returns the path of the empty file that records that `repository` has served the archive of `layer`. */
function sourceMarkOf(layer: string, repository: string): string {
  return `${layer}.from-${layerNameOf(digestOf(encodeUtf8(repository)))}`;
}

/** Describes the owners that unpacked files get on the machine. Clusters with other IDs cannot share a layer. */
async function describeOwners({ platform: { disk }, unpacker }: StorageContext): Promise<string> {
  if (!unpacker.tools.isRoot || (await readIdMaps(disk)).hasOneUser) return 'one user';
  const maps = await Promise.all(
    ['uid', 'gid'].map((kind) => readKernelFile(disk, `/proc/self/${kind}_map`)),
  );
  return maps.map((text) => text?.match(/\d+/g)?.join(' ')).join(', ');
}
