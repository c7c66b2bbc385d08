/** Finds the base of `drydock image build --from`: a saved image, one that is stored already, or one in a registry. */

import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import type { ImageSource } from '../../kubelet/runtime/images/blob-download.ts';
import { withImageFiles } from '../../kubelet/runtime/images/image-files.ts';
import { findImage } from '../../kubelet/runtime/images/image-list.ts';
import type { ImageBase, ImageStore } from '../../kubelet/runtime/images/image-store.ts';
import { LayerTools } from '../../kubelet/runtime/images/layer-tools.ts';
import { withoutAttachments, type Descriptor } from '../../kubelet/runtime/images/manifest.ts';
import { selectManifest, type FoundManifest } from '../../kubelet/runtime/images/platforms.ts';
import { parseReference } from '../../kubelet/runtime/images/reference.ts';
import { noRegistries, type Registries } from '../../kubelet/runtime/images/registries.ts';
import { RegistryClient } from '../../kubelet/runtime/images/registry-client.ts';
import { SavedImages } from '../../kubelet/runtime/images/saved-images.ts';
import { InvalidLayerError } from '../../kubelet/runtime/images/tar-format.ts';
import { RuntimeError } from '../../kubelet/runtime/runtime.ts';
import type { Platform } from '../../platform/platform.ts';
import { withLayout } from '../admin/agent-images.ts';
import { architecture } from '../machine.ts';
import type { ImageTarget } from './image-targets.ts';
import { openImagesAt } from './open-images.ts';
import { withUserErrors } from './user-errors.ts';

/** The archives of a base's layers, lowest first, which an exported image must contain. */
export interface BaseArchives {
  readonly source: ImageSource;
  readonly layers: readonly Descriptor[];
}

/** Reports whether `from` is the path of a saved image. A directory named like an image, such as `node`, is not. */
export function isSavedImage(from: string): boolean {
  if (from === '-' || /^\.{0,2}\//.test(from)) return true;
  const isDirectory = existsSync(`${from}/`);
  return isDirectory
    ? ['index.json', 'manifest.json'].some((name) => existsSync(join(from, name)))
    : existsSync(from);
}

/** Returns the base in the agents' store, after unpacking it there if necessary. @throws UserError */
export async function findBase(platform: Platform, from: string, stored: ImageTarget): Promise<ImageBase> {
  const { builder, nodes } = stored;
  if (isSavedImage(from))
    return await withSavedImage(platform, from, (source, found) => unpack(builder, source, found));
  return await naming(from, async () => {
    for (const store of [...nodes.values(), builder]) {
      const base = await store.findBase(from);
      if (base !== undefined) return base;
    }
    const others = (await stored.listOthers()).filter((image) => findImage([image], from) !== undefined);
    if (new Set(others.map(({ id }) => id)).size > 1)
      throw new RuntimeError(
        'ImagePull',
        'other clusters have different images of that name: import one here',
      );
    const base = await builder.findBase(from, others);
    if (base === undefined) return must(await builder.findBase(await builder.pull(from)));
    process.stderr.write(`using ${from} of another cluster\n`);
    return base;
  });
}

/** Calls `use` with a base and its archives. It is unpacked in a temporary directory, to learn its files. @throws UserError */
export async function withExportableBase(
  platform: Platform,
  from: string,
  registries: Registries | undefined,
  use: (base: ImageBase, archives: BaseArchives) => Promise<void>,
): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-base-'));
  const work = async (source: ImageSource, found: FoundManifest): Promise<void> => {
    const base = await unpack(await openImagesAt(platform, directory), source, found);
    await use(base, { source, layers: withoutAttachments(found.manifest.layers, base.config) });
  };
  try {
    if (isSavedImage(from)) await withSavedImage(platform, from, work);
    else await naming(from, () => withRegistryImage(platform, from, registries ?? noRegistries, work));
  } finally {
    const options = { toolPath: process.env['PATH'] ?? '', isRoot: process.getuid?.() === 0 };
    await new LayerTools(platform, options).removeTree(directory);
  }
}

type UseImage<T> = (source: ImageSource, found: FoundManifest) => Promise<T>;

async function unpack(store: ImageStore, source: ImageSource, found: FoundManifest): Promise<ImageBase> {
  const base = await store.findBase(await store.addBase(source, found));
  if (base !== undefined) return base;
  throw new RuntimeError('ImagePull', 'another process has removed it: try again');
}

async function withSavedImage<T>(platform: Platform, from: string, use: UseImage<T>): Promise<T> {
  const read = (layout: string): Promise<T> =>
    withImageFiles(platform, layout, async (files) => {
      const source = new SavedImages(files);
      return await use(source, await source.find(await source.listOnly(architecture), architecture, from));
    }).catch((error: unknown) => {
      throw error instanceof InvalidLayerError ? new UserError(error.message) : error;
    });
  return await withLayout(from, (layout) => withUserErrors(read(layout)), 'build on');
}

async function withRegistryImage(
  platform: Platform,
  from: string,
  registries: Registries,
  use: UseImage<void>,
): Promise<void> {
  const reference = parseReference(from);
  if (reference === undefined)
    throw new RuntimeError('ImagePull', 'it is neither a file nor a valid image name');
  const source = RegistryClient.create(platform, reference, registries);
  try {
    const bytes = await source.manifest(reference.version).catch((error: unknown) => {
      if (!(error instanceof RuntimeError)) throw error;
      const hint =
        'with --output, the base must be a saved image or in a registry, because nodes keep no archives';
      throw new RuntimeError(error.code, `${error.message}; ${hint}`, { cause: error });
    });
    await use(source, await selectManifest(source, bytes, architecture, reference.name));
  } finally {
    source.close();
  }
}

async function naming<T>(from: string, work: () => Promise<T>): Promise<T> {
  try {
    return await withUserErrors(work());
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
    throw new UserError(`failed to build on ${from}: ${error.message}`, { cause: error });
  }
}
