/** The entries of a list of images, such as `images.json`, and the pure functions that change such a list. */

import { decodeUtf8, encodeUtf8 } from '../../../base/bytes.ts';
import { migrateImage } from '../../../migrations/image-list.ts';
import type { Disk } from '../../../platform/disk.ts';
import { readFileIfExists, writeFileAtomically } from '../files.ts';
import { parseReference } from './reference.ts';

export interface StoredImage {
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
export interface ImageContent extends Pick<StoredImage, 'id' | 'sizeBytes' | 'layers'> {
  readonly digest: string;
}

export type Origin = 'pulled' | 'imported';

/** Layer names are short, because all of an image's must fit in one mount option of 4096 bytes. */
export const layerNameLength = 16;
export const layerNamePattern = new RegExp(`^[\\da-f]{${layerNameLength}}$`);
/**
 * The version of the layer directories. Format 1 lacks extended attributes, the attributes of unlisted
 * directories, some whiteouts and the index. The version is part of a layer's name, so formats never mix.
 */
export const layerFormat = 2;

/** Returns the name of the layer directory for a chain ID. */
export function layerNameOf(chain: string): string {
  return chain.slice('sha256:'.length).slice(0, layerNameLength);
}

export function allLayersOf({ layers, retiredLayers }: StoredImage): readonly string[] {
  return [...layers, ...retiredLayers];
}

/** Returns a fully qualified name without its tag or digest. */
export function repositoryOf(name: string): string {
  return name.replace(/@.*|:[^:/]*$/, '');
}

/** Looks up an image by ID, tag or digest. */
export function findImage(images: readonly StoredImage[], image: string): StoredImage | undefined {
  const name = parseReference(image)?.name ?? image;
  return images.findLast(
    ({ id, tags, digests }) => id === image || tags.includes(name) || digests.includes(name),
  );
}

/** Returns the list in which `name` belongs to `content`, and to no other image. */
export function withName(
  images: readonly StoredImage[],
  content: ImageContent,
  name: string,
  origin: Origin,
): readonly StoredImage[] {
  const { id, digest, sizeBytes, layers } = content;
  const before = images.find((each) => each.id === id);
  const image: StoredImage = {
    id,
    tags: union(before?.tags, name.includes('@') ? [] : [name]),
    digests: union(before?.digests, [`${repositoryOf(name)}@${digest}`]),
    importedNames: union(before?.importedNames, origin === 'imported' ? [name] : []),
    sizeBytes,
    layers,
    layerFormat,
    retiredLayers: (before === undefined ? [] : allLayersOf(before)).filter((each) => !layers.includes(each)),
  };
  const others = images.filter((each) => each.id !== id);
  return [...withoutNames(others, [name]), image];
}

export function withoutNames(
  images: readonly StoredImage[],
  names: readonly string[],
): readonly StoredImage[] {
  const others = (own: readonly string[]): readonly string[] => own.filter((each) => !names.includes(each));
  return images.map((image) => ({
    ...image,
    tags: others(image.tags),
    importedNames: others(image.importedNames),
  }));
}

/** Joins two lists. A tag that both have belongs to the image of `upper`, and a shared image has the layers of `lower`. */
export function mergeLists(
  lower: readonly StoredImage[],
  upper: readonly StoredImage[],
): readonly StoredImage[] {
  const merged = new Map(upper.map((image) => [image.id, image]));
  for (const image of lower) {
    const same = merged.get(image.id);
    const taken = upper.flatMap(({ id, tags }) => (id === image.id ? [] : tags));
    const own = withoutNames([image], taken)[0]!;
    merged.set(image.id, {
      ...own,
      tags: union(own.tags, same?.tags),
      digests: union(own.digests, same?.digests),
      importedNames: union(own.importedNames, same?.importedNames),
    });
  }
  return [...merged.values()];
}

function union(first: readonly string[] = [], second: readonly string[] = []): readonly string[] {
  return [...new Set([...first, ...second])];
}

/** Returns an empty list if the file does not exist. */
export async function readImageList(disk: Disk, path: string): Promise<readonly StoredImage[]> {
  const bytes = await readFileIfExists(disk, path);
  return bytes === undefined ? [] : (JSON.parse(decodeUtf8(bytes)) as StoredImage[]).map(migrateImage);
}

export async function writeImageList(
  disk: Disk,
  directory: string,
  name: string,
  images: readonly StoredImage[],
): Promise<void> {
  await writeFileAtomically(disk, directory, name, encodeUtf8(JSON.stringify(images, undefined, 2)));
}
