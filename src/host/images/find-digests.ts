/** Finds the digests of images in archives and in the store of local clusters, without unpacking a layer or using the network. */

import { existsSync } from 'node:fs';

import { withLayout } from '../admin/agent-images.ts';
import { sharedImagesDirectory } from '../data-directory.ts';
import { openSharedDirectory } from './cluster-link.ts';
import { withUserErrors } from './user-errors.ts';
import { architecture } from '../machine.ts';
import { withImageFiles } from '../../kubelet/runtime/images/image-files.ts';
import { findImage, type StoredImage } from '../../kubelet/runtime/images/image-list.ts';
import { importedList } from '../../kubelet/runtime/images/shared/shared-directory.ts';
import { parseReference, shortNameOf } from '../../kubelet/runtime/images/reference.ts';
import { SavedImages } from '../../kubelet/runtime/images/saved-images.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';

interface DigestQuery {
  readonly images: readonly string[];
  /** `name` selects or renames one image. */
  readonly archives: readonly { readonly path: string; readonly name?: string }[];
}

export interface FoundDigest {
  /** The digest of the image's config. */
  readonly digest: string;
  /** Undefined for an image of the store. */
  readonly archive?: string;
}

const platform = createOsPlatform({ hostname: 'drydock-image' });

/** The first archive that has an image decides. One that does not exist is skipped. @throws UserError */
export async function findDigests({
  images,
  archives,
}: DigestQuery): Promise<ReadonlyMap<string, FoundDigest>> {
  const found = new Map<string, FoundDigest>();
  for (const { path, name } of archives) {
    const wanted = images.filter(
      (image) => !found.has(image) && (name === undefined || qualify(name) === qualify(image)),
    );
    if (wanted.length === 0 || !existsSync(path)) continue;
    const saved = await withLayout(path, (layout) => withUserErrors(listArchive(layout, name)), 'read');
    for (const image of wanted) {
      const digest = saved.get(qualify(image));
      if (digest !== undefined) found.set(image, { digest, archive: path });
    }
  }
  const missing = images.filter((image) => !found.has(image));
  const stored = missing.length === 0 ? [] : await withUserErrors(listStore());
  for (const image of missing) {
    // A real run rejects a name for which local clusters have different images.
    const [digest, ...others] = new Set(stored.flatMap((one) => findImage([one], image)?.id ?? []));
    if (digest !== undefined && others.length === 0) found.set(image, { digest });
  }
  return found;
}

async function listStore(): Promise<readonly StoredImage[]> {
  const store = openSharedDirectory(platform, sharedImagesDirectory());
  const lists = await Promise.all(
    (await store.listClusters()).map((one) => store.readLists(one, importedList)),
  );
  return lists.flatMap((one) => one.get(importedList) ?? []);
}

function listArchive(layout: string, name: string | undefined): Promise<ReadonlyMap<string, string>> {
  return withImageFiles(platform, layout, async (files) => {
    const source = new SavedImages(files);
    const digests = new Map<string, string>();
    for (const [saved, entries] of await source.list(architecture, name)) {
      const { digest } = (await source.find(entries, architecture, saved)).manifest.config;
      const short = shortNameOf(saved);
      digests.set(saved, digest);
      if (short !== undefined && !digests.has(short)) digests.set(short, digest);
    }
    return digests;
  });
}

function qualify(image: string): string {
  return parseReference(image)?.name ?? image;
}
