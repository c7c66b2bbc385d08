import { emptyBytes, encodeUtf8 } from '../../../base/bytes.ts';
import { compareStrings } from '../../../base/order.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { readFileIfExists } from '../files.ts';
import { PullLocks, reportCancellation } from '../pull-locks.ts';
import { RuntimeError } from '../runtime.ts';
import type { ImageFilesystem, PullOptions, RuntimeImage } from '../runtime.ts';
import { blobPath, digestOf, downloadBlob, removeDrafts, type Download } from './blob-download.ts';
import { withImageFiles } from './image-files.ts';
import { findImage, layerFormat, layerNameOf, repositoryOf } from './image-list.ts';
import type { ImageContent, Origin, StoredImage } from './image-list.ts';
import type { ImageStorage, LayerRequest, StorageContext } from './image-storage.ts';
import { downloadLayers } from './layer-downloads.ts';
import { readMergedTree, type MergedDirectory } from './layer-index.ts';
import { LayerTools } from './layer-tools.ts';
import type { LayerToolsOptions } from './layer-tools.ts';
import { unpackLayer } from './layer-unpacker.ts';
import type { LayerUnpacker } from './layer-unpacker.ts';
import { parseConfig, withoutAttachments } from './manifest.ts';
import type { Descriptor, ImageConfig, Manifest } from './manifest.ts';
import { NodeStorage } from './node-storage.ts';
import { selectManifest, type FoundManifest } from './platforms.ts';
import { parseReference, shortNameOf } from './reference.ts';
import type { ImageReference } from './reference.ts';
import { noRegistries, type Registries } from './registries.ts';
import { RegistryClient } from './registry-client.ts';
import { SavedImages } from './saved-images.ts';
import { SharedStorage, type SharedPlace } from './shared/shared-storage.ts';
import { InvalidLayerError } from './tar-format.ts';

export interface ImageStoreOptions extends LayerToolsOptions {
  /** The absolute path of a directory that only the store uses, or the node's place in a shared one. */
  readonly directory: string | SharedPlace;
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

/** An unpacked image on which another one is built. */
export interface ImageBase extends Omit<ImageContent, 'digest'> {
  /** The whole config, including the fields that the runtime does not use. */
  readonly config: Uint8Array;
  readonly files: MergedDirectory;
}

interface ImageRequest extends Pick<Download, 'source' | 'name' | 'signal'> {
  /** Set if the source is a registry. */
  readonly repository?: string;
  /** The image whose layers lie below those of the manifest. */
  readonly base?: ImageBase | undefined;
}

/** The layer of an image that has none, because overlayfs needs a lower directory. */
const emptyLayer: Descriptor = { digest: digestOf(emptyBytes), size: 0 };

/**
 * Stores the images of a node. Layers are unpacked once and shared. `layers/ID` is named after the layer and
 * all layers below it, like a shortened OCI chain ID. An `ImageStorage` retains the files and the names.
 *
 * Invariants:
 * - M1: Content is used only after its digest has been verified.
 * - M2: An image is listed only if all its layers exist. The next pull reuses what an interrupted
 *   pull left.
 * - M3: A layer directory never changes. An image that is unpacked again gets new directories.
 */
export class ImageStore {
  /** Protects the files of exactly these images from other processes. Absent if the node is their only user. */
  readonly hold: ImageStorage['hold'];
  readonly #platform: Platform;
  readonly #options: ImageStoreOptions;
  readonly #unpacker: LayerUnpacker;
  readonly #locks: PullLocks;
  readonly #storage: ImageStorage;
  /** The IDs of images in an older layer format whose upgrade was attempted. That happens once per process. */
  readonly #upgraded = new Set<string>();

  static async open(platform: Platform, options: ImageStoreOptions): Promise<ImageStore> {
    const { disk, logger, random } = platform;
    const unpacker = { disk, logger, random, tools: new LayerTools(platform, options) };
    const context = { platform, unpacker, locks: new PullLocks() };
    const storage =
      typeof options.directory === 'string'
        ? new NodeStorage(context, options.directory)
        : await SharedStorage.open(context, options.directory);
    await storage.load();
    return new ImageStore(context, options, storage);
  }

  private constructor(context: StorageContext, options: ImageStoreOptions, storage: ImageStorage) {
    this.#platform = context.platform;
    this.#unpacker = context.unpacker;
    this.#locks = context.locks;
    this.#options = options;
    this.#storage = storage;
    this.hold = storage.hold;
  }

  list(): readonly RuntimeImage[] {
    return this.#storage.images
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
    await this.#storage.load();
    return { path: this.#storage.directory, usedBytes: await this.#storage.usedBytes() };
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

  /** Looks up an image like `find`, for a build. `others` are further images whose files are in the same storage. */
  async findBase(image: string, others: readonly StoredImage[] = []): Promise<ImageBase | undefined> {
    const { disk } = this.#platform;
    const stored = this.#find(image) ?? findImage(others, image);
    const config = stored && (await readFileIfExists(disk, this.#blobPath(stored.id)));
    if (stored === undefined || config === undefined) return undefined;
    if (stored.layerFormat === undefined)
      throw new RuntimeError('ImagePull', 'an older release unpacked the image: pull or import it again');
    const paths = stored.layers.map((name) => this.#layerPath(name));
    return { ...stored, config, files: await readMergedTree(disk, paths) };
  }

  /** Unpacks the image of a manifest for a build. It gets no tag, and garbage collection may remove it. */
  async addBase(source: Download['source'], found: FoundManifest): Promise<string> {
    const name = `localhost/base@${found.digest}`;
    return await this.#install({ source, name, signal: undefined }, found, 'pulled');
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
    await this.#storage.load();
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
    try {
      return await this.#locks.run(`name ${reference.name}`, options.signal, () =>
        this.#pullFromRegistry(reference, options),
      );
    } catch (error) {
      throw error instanceof RuntimeError ? this.#withImportedNamesake(error, reference) : error;
    }
  }

  /** Adds a hint if an imported image has the same last part of the name, as Podman's `localhost/app:1` has. */
  #withImportedNamesake(error: RuntimeError, { name }: ImageReference): RuntimeError {
    const lastPart = name.slice(name.lastIndexOf('/'));
    const namesake = this.#storage.images
      .flatMap(({ importedNames }) => importedNames)
      .find((each) => each !== name && each.endsWith(lastPart));
    if (namesake === undefined) return error;
    const hint = `the node has the imported image ${namesake}: use that name, or import it with --name ${name}`;
    return new RuntimeError(error.code, `${error.message}; ${hint}`, { cause: error });
  }

  /**
   * Imports the saved images in a directory or an uncompressed tar archive, and returns their names. `name` selects or
   * renames one image. With `base`, the saved manifests list only the layers above it.
   */
  async importLayout(path: string, name?: string, base?: ImageBase): Promise<readonly string[]> {
    const { architecture, directory } = this.#options;
    // Podman and Buildah save `app:1` as `localhost/app:1`. On a real host, that must not hide an image of Docker Hub.
    const addsShortNames = name === undefined && typeof directory !== 'string';
    try {
      return await withImageFiles(this.#platform, path, async (files) => {
        const source = new SavedImages(files);
        const images = await source.list(architecture, name);
        const names: string[] = [];
        for (const [saved, entries] of images) {
          const found = await source.find(entries, architecture, saved);
          const short = addsShortNames ? shortNameOf(saved) : undefined;
          for (const each of short === undefined || images.has(short) ? [saved] : [saved, short]) {
            await this.#install({ source, name: each, signal: undefined, base }, found, 'imported');
            names.push(each);
          }
        }
        return names;
      });
    } catch (error) {
      throw error instanceof InvalidLayerError ? new RuntimeError('ImagePull', error.message) : error;
    }
  }

  /**
   * Records an image as imported under this name, so that all nodes of a local cluster have it. `stored` may be from
   * another list of the same storage. Returns false if its files are gone.
   */
  async adopt(image: string, stored = this.#find(image)): Promise<boolean> {
    const name = parseReference(image)?.name;
    if (stored?.layerFormat !== layerFormat || name === undefined) return false;
    const named = name.includes('@')
      ? name
      : stored.digests.find((each) => repositoryOf(each) === repositoryOf(name));
    return await this.#storage.record(
      { ...stored, digest: named?.split('@')[1] ?? stored.id },
      name,
      'imported',
    );
  }

  /** Removes an image. Another process than the agent, whose garbage collection calls this, must set `isByUser`. */
  async remove(image: string, { isByUser = false } = {}): Promise<void> {
    const id = this.#find(image)?.id;
    await this.#storage.remove(image, isByUser);
    if (id !== undefined) this.#upgraded.delete(id);
  }

  /** Frees the retired layers of all images except `usedIds`, which must include every mounted image. */
  removeRetiredLayers(usedIds: ReadonlySet<string>): Promise<void> {
    return this.#storage.removeRetiredLayers(usedIds);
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
      if (!isManifest && (await this.#storage.record(found, name, 'pulled'))) return found.id;
      const bytes = isManifest ? found : await source.manifest(found.digest);
      const request = { source, name, signal, repository: repositoryOf(name) };
      return await this.#install(request, await selectManifest(source, bytes, architecture, name), 'pulled');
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
    await this.#storage.load();
    const prefix = `${registry}/${repository}@`;
    const contents = new Map<string, ImageContent>();
    for (const image of this.#storage.images) {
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
    const { name, signal, base } = request;
    const { config, layers } = manifest;
    const claimed = new Set([this.#blobPath(config.digest)]);
    const install = async (): Promise<string> => {
      const names = await this.#locks.download(config.digest, signal, () =>
        this.#download(request, manifest, claimed),
      );
      const sizeBytes = layers.reduce((sum, { size }) => sum + size, config.size + (base?.sizeBytes ?? 0));
      if (await this.#storage.record({ id: config.digest, digest, sizeBytes, layers: names }, name, origin))
        return config.digest;
      throw new RuntimeError('ImagePull', `another process removed a part of image "${name}": try again`);
    };
    return await this.#storage.installing(signal, () => this.#locks.claim(claimed, install));
  }

  /** Downloads what is missing of an image. Adds its layers to `claimed`, and returns their names, top layer first. */
  async #download(
    request: ImageRequest,
    { config, layers }: Manifest,
    claimed: Set<string>,
  ): Promise<readonly string[]> {
    const { disk } = this.#platform;
    const { signal, repository, base } = request;
    const [locks, storage] = [this.#locks, this.#storage];
    const directory = storage.downloads;
    const download = { ...request, platform: this.#platform, directory, locks };
    await disk.makeDirectory(directory);
    const blobs = new Set(layers.map(({ digest }) => blobPath(directory, digest)));
    await locks.claim(blobs, () => removeDrafts(disk, directory, locks));
    await downloadBlob(download, config);
    // The storage may have moved the config for a parallel pull of the same image.
    const configBytes =
      (await readFileIfExists(disk, blobPath(directory, config.digest))) ??
      (await readFileIfExists(disk, this.#blobPath(config.digest)));
    const proper = withoutAttachments(layers, configBytes ?? emptyBytes);
    const missing: (Descriptor & LayerRequest & { readonly lower: readonly string[] })[] = [];
    const layerNames = [...(base?.layers ?? [])];
    let chain = [storage.layerSeed, ...layerNames].join(' ');
    for (const layer of proper.length === 0 ? [emptyLayer] : proper) {
      chain = digestOf(encodeUtf8(`${chain} ${layer.digest}`));
      const wanted = { path: this.#layerPath(layerNameOf(chain)), repository, signal };
      claimed.add(wanted.path);
      if (!(await storage.hasLayer(wanted)))
        missing.push({ ...layer, ...wanted, lower: layerNames.map((each) => this.#layerPath(each)) });
      layerNames.unshift(layerNameOf(chain));
    }
    await downloadLayers(download, missing, (layer, archive) =>
      storage.addLayer(layer, () =>
        unpackLayer({ ...this.#unpacker, signal }, archive, layer.path, layer.lower),
      ),
    );
    return layerNames;
  }

  #find(image: string): StoredImage | undefined {
    return findImage(this.#storage.images, image);
  }

  #blobPath(digest: string): string {
    return blobPath(`${this.#storage.directory}/blobs`, digest);
  }

  #layerPath(name: string): string {
    return `${this.#storage.directory}/layers/${name}`;
  }
}
