import { basename, join, resolve } from 'node:path';

import { ImageStore } from '../../kubelet/runtime/images/image-store.ts';
import type { Registries } from '../../kubelet/runtime/images/registries.ts';
import type { SharedPlace } from '../../kubelet/runtime/images/shared/shared-storage.ts';
import type { Platform } from '../../platform/platform.ts';
import { localHostVariable } from '../data-directory.ts';
import { architecture } from '../machine.ts';
import { openSharedDirectory, readLink, storeOf } from './cluster-link.ts';
import { nodeImagesDirectory } from './node-images.ts';

/** Opens the images of the agent in `directory`: its own, or those in the store that its local cluster shares. */
export async function openImages(
  platform: Platform,
  directory: string,
  toolPath?: string,
  registries?: Registries,
): Promise<ImageStore> {
  const cluster = readLink(directory);
  const place =
    cluster === undefined
      ? join(directory, nodeImagesDirectory)
      : {
          store: openSharedDirectory(platform, storeOf(cluster)),
          cluster,
          node: basename(resolve(directory)),
          downloads: join(directory, 'image-downloads'),
        };
  return await openImagesAt(platform, place, { toolPath, registries });
}

export async function openImagesAt(
  platform: Platform,
  directory: string | SharedPlace,
  options: { readonly toolPath?: string | undefined; readonly registries?: Registries | undefined } = {},
): Promise<ImageStore> {
  return await ImageStore.open(platform, {
    directory,
    architecture,
    toolPath: options.toolPath ?? process.env['PATH'] ?? '',
    registries: options.registries,
    prefersImported: localHostVariable in process.env,
    isRoot: process.getuid?.() === 0,
  });
}
