/**
 * Lists the images that a tool has saved as an OCI layout, as Docker's archive, or as skopeo's directory.
 *
 * Invariants:
 * - `list` must come first, because it creates the manifests that Docker's archive lacks.
 * - `manifest` and `blob` do not verify digests. The caller does, as for a registry.
 */
import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import { encodeUtf8, readAllBytes } from '../../../base/bytes.ts';
import { RuntimeError } from '../runtime.ts';
import { digestOf, digestOfChunks, type ImageSource } from './blob-download.ts';
import type { ImageFile, ImageFiles } from './image-files.ts';
import { findDecompressor } from './layer-unpacker.ts';
import { configBytesMax, diffIdsOf, parseJson, parseManifest, type Descriptor } from './manifest.ts';
import { findManifest, rankManifests, type FoundManifest } from './platforms.ts';
import { parseReference, shortNameOf } from './reference.ts';

/** An entry of the listing, with the name that the tool gave it. */
interface SavedImage extends Descriptor {
  readonly name?: string | undefined;
  /** Set instead of `name` if the name may be only a tag, which is what the OCI image spec suggests. */
  readonly tag?: string | undefined;
}

export class SavedImages implements ImageSource {
  readonly #files: ImageFiles;
  /** The blobs that are not stored under their digest. */
  readonly #blobs = new Map<string, ImageFile>();

  constructor(files: ImageFiles) {
    this.#files = files;
  }

  async manifest(digest: string): Promise<Uint8Array> {
    return await readDocument(await this.#findBlob(digest), digest);
  }

  async *blob(digest: string, start: number): AsyncGenerator<Uint8Array> {
    yield* (await this.#findBlob(digest)).read(start);
  }

  /**
   * Returns the candidates for each fully qualified name. They are in reverse order, so that the last of equally
   * suitable entries gets the name. `name` selects or renames one image.
   */
  async list(architecture: string, name?: string): Promise<ReadonlyMap<string, readonly Descriptor[]>> {
    const images = await this.#readListing();
    if (images.length === 0) throw importError('it lists no image');
    if (name !== undefined)
      return new Map([[qualify(name), select(images, name, architecture).toReversed()]]);
    const byName = new Map<string, readonly Descriptor[]>();
    for (const image of images) {
      if (image.name === undefined) {
        const problem = image.tag === undefined ? 'has no name' : `has only the tag "${image.tag}"`;
        throw importError(`an image ${problem}: specify a name such as app:1 with --name`);
      }
      const qualified = qualify(image.name);
      byName.set(qualified, [image, ...(byName.get(qualified) ?? [])]);
    }
    return byName;
  }

  /** Like `list`, for a caller that needs no name, and accepts only one image. */
  async listOnly(architecture: string): Promise<readonly Descriptor[]> {
    const images = await this.#readListing();
    if (images.length === 0) throw importError('it lists no image');
    if (findRivalNames(images, architecture).length > 0)
      throw importError('it has several images: import it, and name one of them');
    return images.toReversed();
  }

  /** Returns the best of the candidates that `list` has returned for `name`. */
  find(entries: readonly Descriptor[], architecture: string, name: string): Promise<FoundManifest> {
    // The only entry is used whatever its platform, because the host may emulate that.
    const manifests = entries.length === 1 ? [{ ...entries[0]!, platform: undefined }] : entries;
    return findManifest(this, { manifests }, architecture, name);
  }

  /** Docker 25 and containerd write both listings. Only the index has every platform and the original digests. */
  async #readListing(): Promise<readonly SavedImage[]> {
    const [index, listing] = [await this.#files('index.json'), await this.#files('manifest.json')];
    const indexed = index === undefined ? [] : parseIndex(await readDocument(index, 'index.json'));
    if (index !== undefined && (listing === undefined || indexed.some(({ name }) => name !== undefined)))
      return indexed;
    if (listing === undefined) {
      throw importError(
        'it has neither index.json nor manifest.json: expected the output of a command such as `docker save`. ' +
          'To create an image from a root file system, use `drydock image build`',
      );
    }
    const bytes = await readDocument(listing, 'manifest.json');
    const document = parseJson(bytes, 'manifest.json');
    if (!Array.isArray(document)) return [this.#addManifest(bytes)];
    const images: SavedImage[] = [];
    for (const entry of document) images.push(...(await this.#convertDockerImage(entry)));
    return images.length === 0 ? indexed : images;
  }

  /** Creates the manifest that Docker's archive lacks, and returns one entry for each name. */
  async #convertDockerImage(entry: unknown): Promise<readonly SavedImage[]> {
    const { Config, Layers, RepoTags } = mapOf(entry);
    const configFile = await this.#findListed(textOf(Config));
    const config = await readDocument(configFile, textOf(Config));
    const diffIds = diffIdsOf(config);
    const layers: Descriptor[] = [];
    for (const [position, path] of listOf(Layers).entries()) {
      const file = await this.#findListed(textOf(path));
      // The config has the digest of each uncompressed layer, so that damage is detected.
      const isCompressed = findDecompressor(await readAllBytes(file.read(0), 512)) !== undefined;
      const stated = isCompressed ? undefined : diffIds[position];
      layers.push(this.#addBlob(stated ?? (await digestOfChunks(file.read(0))), file));
    }
    if (layers.length !== diffIds.length)
      throw importError(
        `manifest.json lists ${layers.length} layers, but ${textOf(Config)} lists ${diffIds.length}`,
      );
    const manifest = { schemaVersion: 2, config: this.#addBlob(digestOf(config), configFile), layers };
    const image = this.#addManifest(encodeUtf8(JSON.stringify(manifest)));
    const named = listOf(RepoTags).map((name) => ({ ...image, name: textOf(name) }));
    return named.length === 0 ? [image] : named;
  }

  #addManifest(bytes: Uint8Array): Descriptor {
    return this.#addBlob(digestOf(bytes), {
      size: bytes.length,
      async *read(start) {
        yield bytes.subarray(start);
      },
    });
  }

  #addBlob(digest: string, file: ImageFile): Descriptor {
    this.#blobs.set(digest, file);
    return { digest, size: file.size };
  }

  async #findListed(path: string): Promise<ImageFile> {
    const file = path === '' ? undefined : await this.#files(path);
    if (file === undefined) throw importError(`the file "${path}" of manifest.json is missing`);
    return file;
  }

  async #findBlob(digest: string): Promise<ImageFile> {
    const [algorithm = '', hex = ''] = digest.split(':');
    let file = this.#blobs.get(digest);
    for (const path of [`blobs/${algorithm}/${hex}`, hex, `${hex}.manifest.json`])
      file ??= await this.#files(path);
    if (file === undefined)
      throw importError(`the blob ${digest} is missing: save the image again, for this machine's platform`);
    return file;
  }
}

function parseIndex(bytes: Uint8Array): readonly SavedImage[] {
  const index = parseManifest(bytes);
  if (!('manifests' in index)) throw importError('index.json is not an image index');
  // Signatures and attestations refer to an image, and are not images themselves.
  const images = index.manifests.filter(
    ({ annotations }) => annotations?.['io.containerd.manifest.subject'] === undefined,
  );
  return images.map((entry) => {
    const tag = entry.annotations?.['org.opencontainers.image.ref.name'];
    const name =
      entry.annotations?.['io.containerd.image.name'] ?? (/[/:]/.test(tag ?? '') ? tag : undefined);
    return { ...entry, name, tag };
  });
}

/** Returns the entries that have `name` or its tag, or else all entries, if they are one image. */
function select(images: readonly SavedImage[], name: string, architecture: string): readonly SavedImage[] {
  const qualified = qualify(name);
  const matching = images.filter((image) =>
    image.name === undefined
      ? qualified.endsWith(`:${image.tag}`)
      : [parseReference(image.name)?.name, shortNameOf(image.name)].includes(qualified),
  );
  if (matching.length > 0) return matching;
  const names = findRivalNames(images, architecture);
  if (names.length > 0)
    throw importError(`it has several images: --name must match one of ${names.join(', ')}`);
  return images;
}

/** Returns the names of the images for this platform, unless they are all one image. */
function findRivalNames(images: readonly SavedImage[], architecture: string): readonly string[] {
  const usable = rankManifests({ manifests: images }, architecture);
  const names = new Set(usable.flatMap((image) => image.name ?? image.tag ?? []));
  return names.size > 1 && new Set(usable.map(({ digest }) => digest)).size > 1 ? [...names] : [];
}

function qualify(name: string): string {
  const reference = parseReference(name);
  if (reference === undefined)
    throw importError(`invalid image name "${name}": specify a name such as app:1 with --name`);
  return reference.name;
}

async function readDocument(file: ImageFile, what: string): Promise<Uint8Array> {
  if (file.size > configBytesMax) throw importError(`${what} exceeds ${configBytesMax} bytes`);
  return await readAllBytes(file.read(0), file.size);
}

function importError(problem: string): RuntimeError {
  return new RuntimeError('ImagePull', problem);
}
