/** Opens the images of agents for `drydock image`. */

import { existsSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';

import { mapOf, textOf } from '../../api/formats/json.ts';
import { UserError } from '../../base/user-error.ts';
import type { StoredImage } from '../../kubelet/runtime/images/image-list.ts';
import type { ImageStore } from '../../kubelet/runtime/images/image-store.ts';
import type { Registries } from '../../kubelet/runtime/images/registries.ts';
import { importedList } from '../../kubelet/runtime/images/shared/shared-directory.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { localSettingsFile } from '../data-directory.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { openSharedDirectory, readLink, storeOf } from './cluster-link.ts';
import { nodeImagesDirectory } from './node-images.ts';
import { openImagesAt } from './open-images.ts';
import { builderName } from './prune-store.ts';

/** Agents that get an image by one import: those of a local cluster, or a single one. */
export interface ImageTarget {
  /** The images of each agent, by its name. */
  readonly nodes: ReadonlyMap<string, ImageStore>;
  /** Imports images for all these agents, and retains the bases of builds. */
  readonly builder: ImageStore;
  /** Returns the images that were imported into the user's clusters. */
  readonly listOthers: () => Promise<readonly StoredImage[]>;
}

const platform = createOsPlatform({ hostname: 'drydock-image' });

/** `agents` are directories with one parent. `registriesFile` replaces the settings of a local cluster's nodes. */
export async function withImageTargets(
  agents: readonly string[],
  registriesFile: string | undefined,
  use: (targets: readonly ImageTarget[]) => Promise<void>,
): Promise<void> {
  const parent = dirname(agents[0]!);
  const registries = await readBuildRegistries(registriesFile ?? findRegistriesFile(agents[0]!));
  const cluster = readLink(parent);
  if (cluster !== undefined) return await withSharedTarget(agents, cluster, registries, use);
  const open = async (agent: string): Promise<ImageTarget> => {
    const builder = await openImagesAt(platform, join(agent, nodeImagesDirectory), { registries });
    return { nodes: new Map([[basename(agent), builder]]), builder, listOthers: () => Promise.resolve([]) };
  };
  await use(await Promise.all(agents.map(open)));
  if (readLink(parent) !== undefined)
    throw new UserError(`the cluster in ${parent} has started during this command: run it again`);
}

async function withSharedTarget(
  agents: readonly string[],
  cluster: string,
  registries: Registries | undefined,
  use: (targets: readonly ImageTarget[]) => Promise<void>,
): Promise<void> {
  if (!existsSync(cluster))
    throw new UserError(
      `the images of the cluster were deleted from ${cluster}: stop it, and start it again`,
    );
  const store = openSharedDirectory(platform, storeOf(cluster));
  // Files of root would make the store unusable for all clusters of its user.
  if (statSync(store.path).uid !== process.getuid?.())
    throw new UserError(`${store.path} belongs to another user: run this command as that user`);
  const downloads = store.createScratchPath();
  const open = (node: string): Promise<ImageStore> =>
    openImagesAt(platform, { store, cluster, node, downloads }, { registries });
  const listOthers = async (): Promise<readonly StoredImage[]> => {
    const images: StoredImage[] = [];
    for (const each of await store.listClusters())
      images.push(...((await store.readLists(each, importedList)).get(importedList) ?? []));
    return images;
  };
  try {
    const nodes = agents.map(async (agent) => [basename(agent), await open(basename(agent))] as const);
    await use([{ nodes: new Map(await Promise.all(nodes)), builder: await open(builderName), listOthers }]);
  } finally {
    removeTreeSync(downloads);
  }
}

/** Returns the `private-registry` that the file of a local cluster gives an agent. */
function findRegistriesFile(agent: string): string | undefined {
  const settings = mapOf(JSON.parse(readTextIfExists(join(agent, localSettingsFile)) ?? '{}'));
  const path = textOf(settings['private-registry']);
  return path !== '' && existsSync(path) ? path : undefined;
}

/** @throws UserError */
export async function readBuildRegistries(file: string | undefined): Promise<Registries | undefined> {
  if (file === undefined) return undefined;
  const { readRegistriesFile } = await import('../files/registries-file.ts');
  return { ...(await readRegistriesFile(resolve(file))), skipsDefaultEndpoint: false };
}
