/** Moves the images that the nodes of a local cluster have in their own directories, as up to 0.6.0, into the shared store. */

import { existsSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { encodeUtf8 } from '../../base/bytes.ts';
import { embedFile } from '../../embed/embed-file.ts';
import { blobPath, digestOf } from '../../kubelet/runtime/images/blob-download.ts';
import { layerNameOf, readImageList, writeImageList } from '../../kubelet/runtime/images/image-list.ts';
import type { StoredImage } from '../../kubelet/runtime/images/image-list.ts';
import { nodeListFile } from '../../kubelet/runtime/images/node-storage.ts';
import { importedList, pulledSuffix } from '../../kubelet/runtime/images/shared/shared-directory.ts';
import { splitImageLists } from '../../migrations/shared-images.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import type { Platform } from '../../platform/platform.ts';
import { outputOf, requireSuccess, runCommand } from '../namespaces/commands.ts';
import { singleIdMapping, spawnInUserNamespace, type IdMapping } from '../namespaces/user-namespace.ts';
import { openSharedDirectory, storeOf } from './cluster-link.ts';

/** The subdirectory of an agent's directory that has its own images. */
export const nodeImagesDirectory = 'images';

/**
 * Reads pairs of lines with a source and a target, and copies what is missing through the directory `$1`. Hard links
 * need no space, and leave the source intact. They fail across file systems.
 */
const copyScript = embedFile(import.meta, 'copy-layers.sh');

export function hasNodeImages(agent: string): boolean {
  return existsSync(join(agent, nodeImagesDirectory, nodeListFile));
}

/** Copies the agents' images into the store, and writes the cluster's lists to the directory `lists`. */
export async function copyNodeImages(
  platform: Platform,
  cluster: {
    readonly dataDirectory: string;
    readonly agents: readonly string[];
    readonly ids: IdMapping | undefined;
  },
  lists: string,
): Promise<void> {
  const { disk } = platform;
  const { agents, ids } = cluster;
  const dataDirectory = realpathSync(cluster.dataDirectory);
  const store = openSharedDirectory(platform, storeOf(lists));
  // The owners of a layer depend on the IDs that its cluster had at the time, so no other cluster may use it.
  const createdAt = statSync(dataDirectory).birthtimeMs;
  const rename = (layer: string): string =>
    layerNameOf(digestOf(encodeUtf8(`${dataDirectory} ${createdAt} ${layer}`)));
  /** The source of each target. A layer follows its index. */
  const copies = new Map<string, string>();
  const nodes: (readonly StoredImage[])[] = [];
  for (const agent of agents) {
    const own = join(dataDirectory, agent, nodeImagesDirectory);
    const pathsOf = ({ id, layers, layerFormat }: StoredImage): readonly (readonly [string, string])[] => [
      [blobPath(`${store.path}/blobs`, id), blobPath(`${own}/blobs`, id)],
      ...layers.flatMap((layer) =>
        (layerFormat === undefined ? [''] : ['.json', '']).map(
          (suffix) =>
            [`${store.path}/layers/${rename(layer)}${suffix}`, `${own}/layers/${layer}${suffix}`] as const,
        ),
      ),
    ];
    const images = (await readImageList(disk, join(own, nodeListFile))).filter((image) =>
      pathsOf(image).every(([, source]) => existsSync(source)),
    );
    for (const [target, source] of images.flatMap(pathsOf)) copies.set(target, source);
    nodes.push(images.map((image) => ({ ...image, layers: image.layers.map(rename), retiredLayers: [] })));
  }
  const { imported, own } = splitImageLists(nodes);
  await store.retainingContent(undefined, async () => {
    const input = [...copies].map(([target, source]) => `${source}\n${target}\n`).join('');
    const command = ['sh', '-ec', copyScript, 'sh', store.createScratchPath()];
    await runAsOwner(`copy the images of ${dataDirectory} to ${store.path}`, ids, command, input);
    await store.changingLists(async () => {
      await writeImageList(disk, lists, importedList, imported);
      for (const [i, agent] of agents.entries())
        await writeImageList(disk, lists, agent + pulledSuffix, own[i]!);
    });
  });
}

export async function removeNodeImages(agents: readonly string[], ids: IdMapping | undefined): Promise<void> {
  const directories = agents.map((agent) => join(agent, nodeImagesDirectory)).filter(existsSync);
  if (directories.every((directory) => readdirSync(directory).length === 0))
    directories.forEach(removeTreeSync);
  else
    await runAsOwner(`remove ${directories.join(', ')}`, ids, [
      'rm',
      '-rf',
      '--one-file-system',
      ...directories,
    ]);
}

/** Only root of a user namespace can handle the files of subordinate IDs, and directories without permissions. */
async function runAsOwner(
  operation: string,
  ids: IdMapping | undefined,
  command: readonly string[],
  input = '',
): Promise<void> {
  const output =
    process.getuid?.() === 0
      ? await runCommand(command, input)
      : await outputOf(await spawnInUserNamespace(ids ?? singleIdMapping(), command), input);
  requireSuccess(operation, output);
}
