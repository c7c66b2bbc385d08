import { listIfExists, removeIfExists } from '../files.ts';
import { blobPath, removeDrafts } from './blob-download.ts';
import {
  allLayersOf,
  findImage,
  layerFormat,
  layerNamePattern,
  readImageList,
  withName,
  writeImageList,
  type ImageContent,
  type Origin,
  type StoredImage,
} from './image-list.ts';
import type { ImageStorage, LayerRequest, StorageContext } from './image-storage.ts';
import { removeLayer } from './layer-unpacker.ts';

export const nodeListFile = 'images.json';

/**
 * The images of one node, in a directory of its own. `images.json` lists each image's layers.
 *
 * Invariant: a pull claims its layers and blobs until its image is in images.json. A removal skips what is claimed.
 */
export class NodeStorage implements ImageStorage {
  readonly directory: string;
  readonly downloads: string;
  readonly layerSeed = `format ${layerFormat}`;
  images: readonly StoredImage[] = [];
  readonly #context: StorageContext;
  /** Counts the writes of images.json, so that a slow read cannot undo one. */
  #writes = 0;
  /** Serializes removals and the other changes of images.json. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(context: StorageContext, directory: string) {
    this.#context = context;
    this.directory = directory;
    this.downloads = `${directory}/blobs`;
  }

  async load(): Promise<void> {
    const writes = this.#writes;
    const images = await readImageList(this.#context.platform.disk, `${this.directory}/${nodeListFile}`);
    if (writes === this.#writes) this.images = images;
  }

  async usedBytes(): Promise<number> {
    const { disk, files } = this.#context.platform;
    await disk.makeDirectory(this.directory);
    return (await files.usage(this.directory)).bytes;
  }

  installing<T>(_signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
    return work();
  }

  hasLayer({ path, signal }: LayerRequest): Promise<boolean> {
    const { locks, platform } = this.#context;
    return locks.run(path, signal, () => platform.disk.exists(path));
  }

  addLayer({ path, signal }: LayerRequest, unpack: () => Promise<void>): Promise<void> {
    const { locks, platform } = this.#context;
    return locks.run(path, signal, async () => {
      // A parallel pull may have unpacked the layer.
      if (!(await platform.disk.exists(path))) await unpack();
    });
  }

  record(content: ImageContent, name: string, origin: Origin): Promise<boolean> {
    const config = blobPath(this.downloads, content.id);
    return this.#serialized(async () => {
      for (const path of [config, ...content.layers.map((each) => this.#layerPath(each))])
        if (!(await this.#context.platform.disk.exists(path))) return false;
      await this.load();
      await this.#write(withName(this.images, content, name, origin));
      return true;
    });
  }

  /**
   * Garbage collection runs on a nearly full disk, so it also removes what interrupted pulls have left. The user's
   * command does not, because it cannot see the agent's claims.
   */
  async remove(image: string, isByUser: boolean): Promise<void> {
    const { locks, platform } = this.#context;
    const { disk } = platform;
    await this.#serialized(async () => {
      await this.load();
      const removed = findImage(this.images, image);
      if (removed === undefined) return;
      const remaining = this.images.filter((each) => each !== removed);
      await this.#write(remaining);
      await this.#removeUnusedLayers(allLayersOf(removed), remaining);
      const config = blobPath(this.downloads, removed.id);
      await locks.removeUnlessClaimed(config, () => removeIfExists(disk, config));
      if (isByUser) return;
      await removeDrafts(disk, this.downloads, locks, 0);
      const names = await listIfExists(disk, `${this.directory}/layers`);
      // `drydock image` may have changed the file during the removal.
      await this.load();
      await this.#removeUnusedLayers(
        names.filter((name) => layerNamePattern.test(name)),
        this.images,
      );
    });
  }

  async removeRetiredLayers(usedIds: ReadonlySet<string>): Promise<void> {
    await this.#serialized(async () => {
      await this.load();
      const retired = this.images.flatMap(({ id, retiredLayers }) => (usedIds.has(id) ? [] : retiredLayers));
      if (retired.length === 0) return;
      const withoutRetired = (): readonly StoredImage[] =>
        this.images.map((image) => (usedIds.has(image.id) ? image : { ...image, retiredLayers: [] }));
      await this.#removeUnusedLayers(retired, withoutRetired());
      // `drydock image` may have changed the file during the removal.
      await this.load();
      await this.#write(withoutRetired());
    });
  }

  async #removeUnusedLayers(layers: readonly string[], remaining: readonly StoredImage[]): Promise<void> {
    const { locks, unpacker } = this.#context;
    const used = new Set(remaining.flatMap(allLayersOf));
    for (const path of layers.filter((each) => !used.has(each)).map((each) => this.#layerPath(each)))
      await locks.removeUnlessClaimed(path, () => removeLayer(unpacker, path));
  }

  #serialized<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work, work);
    this.#queue = result;
    return result;
  }

  async #write(images: readonly StoredImage[]): Promise<void> {
    const { disk } = this.#context.platform;
    await disk.makeDirectory(this.directory);
    await writeImageList(disk, this.directory, nodeListFile, images);
    this.images = images;
    this.#writes++;
  }

  #layerPath(name: string): string {
    return `${this.directory}/layers/${name}`;
  }
}
