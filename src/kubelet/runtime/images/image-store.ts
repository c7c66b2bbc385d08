import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../../base/bytes.ts';
import { compareStrings } from '../../../base/order.ts';
import { migrateImage } from '../../../migrations/image-list.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { listIfExists, readFileIfExists, removeIfExists, writeFileAtomically } from '../files.ts';
import { PullLocks, reportCancellation } from '../pull-locks.ts';
import { RuntimeError } from '../runtime.ts';
import type { ImageFilesystem, PullOptions, RuntimeImage } from '../runtime.ts';
import { blobPath, digestOf, downloadBlob, removeDrafts, type Download } from './blob-download.ts';
import { withImageFiles } from './image-files.ts';
import { downloadLayers } from './layer-downloads.ts';
import { LayerTools } from './layer-tools.ts';
import type { LayerToolsOptions } from './layer-tools.ts';
import { removeLayer, unpackLayer } from './layer-unpacker.ts';
import type { LayerUnpacker } from './layer-unpacker.ts';
import { parseConfig, parseManifest, withoutAttachments } from './manifest.ts';
import type { Descriptor, ImageConfig, Manifest } from './manifest.ts';
import { findManifest, type FoundManifest } from './platforms.ts';
import { parseReference } from './reference.ts';
import type { ImageReference } from './reference.ts';
import { noRegistries, type Registries } from './registries.ts';
import { RegistryClient } from './registry-client.ts';
import { SavedImages } from './saved-images.ts';
import { InvalidLayerError } from './tar-format.ts';

export interface ImageStoreOptions extends LayerToolsOptions {
  /** The absolute path of a directory that only the store uses. */
  readonly directory: string;
  /** The architecture in Go's naming, such as amd64 or arm64. */
  readonly architecture: string;
  /** The node's mirrors, CAs and credentials. */
  readonly registries?: Registries | undefined;
  /** Uses an imported image even under the pull policy Always, which is the default for the tag `latest`. */
  readonly prefersImported?: boolean;
}

/** An image that is ready to be used by a container. */
export interface UnpackedImage {
  readonly id: string;
  /** The layer directories, top layer first. */
  readonly layers: readonly string[];
  /** Whether each layer has an index (layer-index.ts). Layers of format 1 have none. */
  readonly hasIndexes: boolean;
  readonly config: NonNullable<ImageConfig['config']>;
}

/** An entry of `images.json`. */
interface StoredImage {
  readonly id: string;
  readonly tags: readonly string[];
  readonly digests: readonly string[];
  readonly sizeBytes: number;
  /** Directory names under `layers/`, top layer first. */
  readonly layers: readonly string[];
  /** The format of `layers`. Absent in format 1. */
  readonly layerFormat?: number;
  /** Layers that `layers` has replaced. They are retained because running containers may still use them. */
  readonly retiredLayers: readonly string[];
  /** The names under which it was built or imported. While it has one, garbage collection leaves it alone. */
  readonly importedNames: readonly string[];
}

/** An image whose config and layers are on disk, with the digest of the manifest or index that it came from. */
interface ImageContent extends Pick<StoredImage, 'id' | 'sizeBytes' | 'layers'> {
  readonly digest: string;
}

type ImageRequest = Pick<Download, 'source' | 'name' | 'signal'>;
type Origin = 'pulled' | 'imported';

/** Layer names are short, because all of an image's must fit in one mount option of 4096 bytes. */
const layerNameLength = 16;
const layerNamePattern = new RegExp(`^[\\da-f]{${layerNameLength}}$`);
/**
 * The version of the layer directories. Format 1 lacks extended attributes, the attributes of unlisted
 * directories, some whiteouts and the index. The version is part of a layer's name, so formats never mix.
 */
const layerFormat = 2;
/** The layer of an image that has none, because overlayfs needs a lower directory. */
const emptyLayer: Descriptor = { digest: digestOf(emptyBytes), size: 0 };

/**
 * Stores the images of a node. Layers are unpacked once and shared. `layers/ID` is named after the layer and
 * all layers below it, like a shortened OCI chain ID. `images.json` lists each image's layers.
 *
 * Invariants:
 * - M1: Content is used only after its digest has been verified.
 * - M2: An image is in images.json only if all its layers exist. The next pull reuses what an interrupted
 *   pull left.
 * - M3: A layer directory never changes. An image that is unpacked again gets new directories.
 * - M4: A pull claims its layers and blobs until its image is in images.json. A removal skips what is claimed.
 */
export class ImageStore {
  readonly #platform: Platform;
  readonly #options: ImageStoreOptions;
  readonly #unpacker: LayerUnpacker;
  readonly #locks = new PullLocks();
  /** The IDs of images in an older layer format whose upgrade was attempted. That happens once per process. */
  readonly #upgraded = new Set<string>();
  #images: readonly StoredImage[] = [];
  /** Counts the writes of images.json, so that a slow read cannot undo one. */
  #writes = 0;
  /** Serializes removals and the other changes of images.json. */
  #queue: Promise<unknown> = Promise.resolve();

  static async open(platform: Platform, options: ImageStoreOptions): Promise<ImageStore> {
    const store = new ImageStore(platform, options);
    await store.#read();
    return store;
  }

  private constructor(platform: Platform, options: ImageStoreOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#unpacker = {
      disk: platform.disk,
      logger: platform.logger,
      tools: new LayerTools(platform, options),
    };
  }

  list(): readonly RuntimeImage[] {
    return this.#images
      .map(({ id, tags, digests, sizeBytes, importedNames }) => ({
        id,
        tags,
        digests,
        sizeBytes,
        pinned: importedNames.length > 0,
      }))
      .toSorted((a, b) => compareStrings(a.id, b.id));
  }

  async usage(): Promise<ImageFilesystem> {
    // Garbage collection begins with this call, and `drydock image` may have pinned an image since the last read.
    await this.#read();
    const { directory } = this.#options;
    await this.#platform.disk.makeDirectory(directory);
    return { path: directory, usedBytes: (await this.#platform.files.usage(directory)).bytes };
  }

  /** Looks up an image by ID, tag or digest. */
  async find(image: string): Promise<UnpackedImage | undefined> {
    const stored = this.#find(image);
    if (stored === undefined) return undefined;
    const bytes = await readFileIfExists(this.#platform.disk, this.#blobPath(stored.id));
    if (bytes === undefined) return undefined;
    const config = parseConfig(bytes);
    const layers = stored.layers.map((name) => this.#layerPath(name));
    return { id: stored.id, layers, hasIndexes: stored.layerFormat !== undefined, config };
  }

  /** Pulls an image according to the options and returns its ID. */
  pull(image: string, options: PullOptions = {}): Promise<string> {
    return reportCancellation(image, options.signal, this.#pull(image, options));
  }

  async #pull(image: string, options: PullOptions): Promise<string> {
    const { always, never, pulling } = options;
    const reference = parseReference(image);
    if (reference === undefined) throw new RuntimeError('ImagePull', `invalid image reference "${image}"`);
    // Reload, because `drydock image import` may have added the image.
    await this.#read();
    const known = this.#find(image);
    const isPreferred =
      this.#options.prefersImported === true && known?.importedNames.includes(reference.name);
    if (known !== undefined && (always !== true || isPreferred === true)) {
      if (never !== true && known.layerFormat === undefined)
        await this.#upgradeOnce(known, reference, options);
      return known.id;
    }
    if (never === true) throw new RuntimeError('ImagePull', `image "${image}" is not on this node`);
    await pulling?.();
    // Pods with the same image take turns, so that only the first one's request counts against a rate limit.
    return await this.#locks.run(`name ${reference.name}`, options.signal, () =>
      this.#pullFromRegistry(reference, options),
    );
  }

  /**
   * Imports the saved images in a directory or an uncompressed tar archive, and returns their names. `name` selects or
   * renames one image.
   */
  async importLayout(path: string, name?: string): Promise<readonly string[]> {
    const { architecture } = this.#options;
    try {
      return await withImageFiles(this.#platform, path, async (files) => {
        const source = new SavedImages(files);
        const images = await source.list(architecture, name);
        for (const [each, entries] of images) {
          // The only entry is imported whatever its platform, because the host may emulate that.
          const manifests = entries.length === 1 ? [{ ...entries[0]!, platform: undefined }] : entries;
          const found = await findManifest(source, { manifests }, architecture, each);
          await this.#install({ source, name: each, signal: undefined }, found, 'imported');
        }
        return [...images.keys()];
      });
    } catch (error) {
      throw error instanceof InvalidLayerError ? new RuntimeError('ImagePull', error.message) : error;
    }
  }

  /**
   * Removes an image. Garbage collection calls this on a nearly full disk, so it also removes what interrupted pulls
   * have left. Another process than the agent must set `keepsLeftovers`, because it cannot see the agent's claims.
   */
  async remove(image: string, { keepsLeftovers = false } = {}): Promise<void> {
    const { disk } = this.#platform;
    await this.#serialized(async () => {
      await this.#read();
      const removed = this.#find(image);
      if (removed === undefined) return;
      const remaining = this.#images.filter((each) => each !== removed);
      await this.#write(remaining);
      await this.#removeUnusedLayers(allLayersOf(removed), remaining);
      const config = this.#blobPath(removed.id);
      await this.#locks.removeUnlessClaimed(config, () => removeIfExists(disk, config));
      this.#upgraded.delete(removed.id);
      if (keepsLeftovers) return;
      await removeDrafts(disk, this.#blobs, this.#locks, 0);
      const names = await listIfExists(disk, `${this.#options.directory}/layers`);
      // `drydock image` may have changed the file during the removal.
      await this.#read();
      await this.#removeUnusedLayers(
        names.filter((name) => layerNamePattern.test(name)),
        this.#images,
      );
    });
  }

  /** Frees the retired layers of all images except `usedIds`, which must include every mounted image. */
  async removeRetiredLayers(usedIds: ReadonlySet<string>): Promise<void> {
    await this.#serialized(async () => {
      await this.#read();
      const retired = this.#images.flatMap(({ id, retiredLayers }) => (usedIds.has(id) ? [] : retiredLayers));
      if (retired.length === 0) return;
      const withoutRetired = (): readonly StoredImage[] =>
        this.#images.map((image) => (usedIds.has(image.id) ? image : { ...image, retiredLayers: [] }));
      await this.#removeUnusedLayers(retired, withoutRetired());
      // `drydock image` may have changed the file during the removal.
      await this.#read();
      await this.#write(withoutRetired());
    });
  }

  async #removeUnusedLayers(layers: readonly string[], remaining: readonly StoredImage[]): Promise<void> {
    const used = new Set(remaining.flatMap(allLayersOf));
    for (const path of layers.filter((each) => !used.has(each)).map((each) => this.#layerPath(each)))
      await this.#locks.removeUnlessClaimed(path, () => removeLayer(this.#unpacker, path));
  }

  async #pullFromRegistry(reference: ImageReference, { keyring, signal }: PullOptions): Promise<string> {
    const { name, version } = reference;
    const { architecture, registries = noRegistries } = this.#options;
    const source = RegistryClient.create(this.#platform, reference, registries, keyring);
    const close = (): void => source.close();
    signal?.addEventListener('abort', close);
    try {
      const found = await source.manifestUnlessStored(version, await this.#contentsOf(reference));
      const isManifest = found instanceof Uint8Array;
      // The stored image may have been removed during the request.
      if (!isManifest && (await this.#record(found, name, 'pulled'))) return found.id;
      const bytes = isManifest ? found : await source.manifest(found.digest);
      const parsed = parseManifest(bytes);
      const { manifest } =
        'manifests' in parsed ? await findManifest(source, parsed, architecture, name) : { manifest: parsed };
      // For a multi-platform image this is the digest of the index, which is what users pin.
      return await this.#install({ source, name, signal }, { manifest, digest: digestOf(bytes) }, 'pulled');
    } finally {
      signal?.removeEventListener('abort', close);
      close();
    }
  }

  /**
   * Returns the images of a repository that need no download, by digest. Other repositories do not count, because a
   * response to HEAD proves access only to this one.
   */
  async #contentsOf({ registry, repository }: ImageReference): Promise<ReadonlyMap<string, ImageContent>> {
    await this.#read();
    const prefix = `${registry}/${repository}@`;
    const contents = new Map<string, ImageContent>();
    for (const image of this.#images) {
      if (image.layerFormat !== layerFormat) continue;
      for (const name of image.digests.filter((each) => each.startsWith(prefix))) {
        const digest = name.slice(prefix.length);
        contents.set(digest, { ...image, digest });
      }
    }
    return contents;
  }

  /**
   * Pulls an image of format 1 again, because its archives were not retained. It is pulled by digest, so the
   * content stays the same even if the tag has moved. If that fails, the old layers stay in use.
   */
  async #upgradeOnce(
    { id, digests }: StoredImage,
    { registry, repository, name }: ImageReference,
    options: PullOptions,
  ): Promise<void> {
    const pinned = parseReference(
      digests.find((each) => each.startsWith(`${registry}/${repository}@`)) ?? '',
    );
    if (pinned === undefined) return;
    await this.#locks.run(`upgrade ${id}`, options.signal, async () => {
      if (this.#upgraded.has(id)) return;
      this.#upgraded.add(id);
      try {
        await this.#pullFromRegistry(pinned, options);
      } catch (error) {
        // A canceled attempt does not count.
        if (options.signal?.aborted === true) this.#upgraded.delete(id);
        options.signal?.throwIfAborted();
        if (!(error instanceof RuntimeError || error instanceof DiskError)) throw error;
        this.#platform.logger.warn(
          'failed to pull an image of an older layer format again, using its old layers',
          {
            image: name,
            problem: error.message,
            remedy: 'import or build the image again to get file capabilities and exact directory modes',
          },
        );
      }
    });
  }

  /** Downloads and records an image, and returns its ID. */
  async #install(
    request: ImageRequest,
    { manifest, digest }: FoundManifest,
    origin: Origin,
  ): Promise<string> {
    const { name, signal } = request;
    const { config, layers } = manifest;
    const claimed = new Set([this.#blobPath(config.digest)]);
    return await this.#locks.claim(claimed, async () => {
      const names = await this.#locks.download(config.digest, signal, () =>
        this.#download(request, manifest, claimed),
      );
      const sizeBytes = layers.reduce((sum, { size }) => sum + size, config.size);
      if (await this.#record({ id: config.digest, digest, sizeBytes, layers: names }, name, origin))
        return config.digest;
      throw new RuntimeError('ImagePull', `another process removed a part of image "${name}": try again`);
    });
  }

  /** Downloads what is missing of an image. Adds its layers to `claimed`, and returns their names, top layer first. */
  async #download(
    request: ImageRequest,
    { config, layers }: Manifest,
    claimed: Set<string>,
  ): Promise<readonly string[]> {
    const { disk } = this.#platform;
    const { signal } = request;
    const locks = this.#locks;
    const download = { ...request, platform: this.#platform, directory: this.#blobs, locks };
    await disk.makeDirectory(this.#blobs);
    const blobs = new Set(layers.map(({ digest }) => this.#blobPath(digest)));
    await locks.claim(blobs, () => removeDrafts(disk, this.#blobs, locks));
    await downloadBlob(download, config);
    const proper = withoutAttachments(
      layers,
      (await readFileIfExists(disk, this.#blobPath(config.digest))) ?? emptyBytes,
    );
    const missing: (Descriptor & { readonly path: string; readonly lower: readonly string[] })[] = [];
    const layerNames: string[] = [];
    let chain = `format ${layerFormat}`;
    for (const layer of proper.length === 0 ? [emptyLayer] : proper) {
      chain = digestOf(encodeUtf8(`${chain} ${layer.digest}`));
      const layerName = chain.slice('sha256:'.length).slice(0, layerNameLength);
      const path = this.#layerPath(layerName);
      claimed.add(path);
      if (!(await locks.run(path, signal, () => disk.exists(path))))
        missing.push({ ...layer, path, lower: layerNames.map((each) => this.#layerPath(each)) });
      layerNames.unshift(layerName);
    }
    await downloadLayers(download, missing, ({ path, lower }, archive) =>
      locks.run(path, signal, async () => {
        // A parallel pull may have unpacked the layer.
        if (!(await disk.exists(path)))
          await unpackLayer({ ...this.#unpacker, signal }, archive, path, lower);
      }),
    );
    return layerNames;
  }

  /** Gives `name` to an image in images.json. Returns false instead if a part of the image has been removed. */
  #record(content: ImageContent, name: string, origin: Origin): Promise<boolean> {
    return this.#serialized(async () => {
      for (const path of [this.#blobPath(content.id), ...content.layers.map((each) => this.#layerPath(each))])
        if (!(await this.#platform.disk.exists(path))) return false;
      await this.#read();
      await this.#write(this.#imagesWith(content, name, origin));
      return true;
    });
  }

  #imagesWith(content: ImageContent, name: string, origin: Origin): readonly StoredImage[] {
    const { digest, sizeBytes, layers } = content;
    const repository = name.replace(/@.*|:[^:/]*$/, '');
    const before = this.#images.find(({ id }) => id === content.id);
    const isTag = !name.includes('@');
    const image: StoredImage = {
      id: content.id,
      tags: [...new Set([...(before?.tags ?? []), ...(isTag ? [name] : [])])],
      digests: [...new Set([...(before?.digests ?? []), `${repository}@${digest}`])],
      importedNames: [
        ...new Set([...(before?.importedNames ?? []), ...(origin === 'imported' ? [name] : [])]),
      ],
      sizeBytes,
      layers,
      layerFormat,
      retiredLayers: (before === undefined ? [] : allLayersOf(before)).filter(
        (each) => !layers.includes(each),
      ),
    };
    // Remove the tag from any other image.
    const withoutName = (names: readonly string[]): readonly string[] =>
      names.filter((each) => each !== name);
    const others = this.#images
      .filter(({ id }) => id !== image.id)
      .map((other) => ({
        ...other,
        tags: withoutName(other.tags),
        importedNames: withoutName(other.importedNames),
      }));
    return [...others, image];
  }

  #find(image: string): StoredImage | undefined {
    const name = parseReference(image)?.name ?? image;
    return this.#images.findLast(
      ({ id, tags, digests }) => id === image || tags.includes(name) || digests.includes(name),
    );
  }

  #serialized<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work, work);
    this.#queue = result;
    return result;
  }

  async #read(): Promise<void> {
    const writes = this.#writes;
    const bytes = await readFileIfExists(this.#platform.disk, `${this.#options.directory}/images.json`);
    if (bytes !== undefined && writes === this.#writes)
      this.#images = (JSON.parse(decodeUtf8(bytes)) as StoredImage[]).map(migrateImage);
  }

  async #write(images: readonly StoredImage[]): Promise<void> {
    const { disk } = this.#platform;
    await disk.makeDirectory(this.#options.directory);
    const text = encodeUtf8(JSON.stringify(images, undefined, 2));
    await writeFileAtomically(disk, this.#options.directory, 'images.json', text);
    this.#images = images;
    this.#writes++;
  }

  get #blobs(): string {
    return `${this.#options.directory}/blobs`;
  }

  #blobPath(digest: string): string {
    return blobPath(this.#blobs, digest);
  }

  #layerPath(name: string): string {
    return `${this.#options.directory}/layers/${name}`;
  }
}

function allLayersOf({ layers, retiredLayers }: StoredImage): readonly string[] {
  return [...layers, ...retiredLayers];
}
