import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';

import { writeImageList } from '../../kubelet/runtime/images/image-list.ts';
import {
  heldSuffix,
  importedList,
  isSuperseded,
  pulledSuffix,
  type SharedDirectory,
} from '../../kubelet/runtime/images/shared/shared-directory.ts';
import type { Platform } from '../../platform/platform.ts';
import { removeDurably } from '../files/atomic-file.ts';
import { openSharedDirectory, readOwner } from './cluster-link.ts';

/** The name under which commands list the base images that they have pulled or unpacked. No node has those. */
export const builderName = 'builds';

export interface PruneResult {
  readonly layers: number;
  /** The directories of the clusters that have gone without `drydock local delete`, and whose images were kept. */
  readonly missing: readonly string[];
}

/** Removes everything from a shared store that no cluster uses. A cluster that has gone may only have been moved. */
export async function pruneStore(
  platform: Platform,
  path: string,
  forgetsMissing: boolean,
): Promise<PruneResult> {
  if (!existsSync(join(path, 'layers'))) return { layers: 0, missing: [] };
  const store = openSharedDirectory(platform, path);
  const missing: string[] = [];
  const prepare = async (): Promise<void> => {
    for (const cluster of await store.listClusters()) {
      const { directory, exists } = readOwner(cluster);
      if (directory !== undefined && !exists && forgetsMissing) removeDurably(cluster);
      else if ((await dropLeftovers(platform, store, cluster)) && !exists)
        missing.push(directory ?? basename(cluster));
    }
  };
  return { layers: await store.sweep({ prepare }), missing };
}

/** Drops the bases of builds and the superseded imports of a cluster. Returns whether it still has an image. */
async function dropLeftovers({ disk }: Platform, store: SharedDirectory, cluster: string): Promise<boolean> {
  removeDurably(join(cluster, builderName + pulledSuffix));
  const lists = await store.readLists(cluster, '.json');
  const held = await store.readLists(cluster, heldSuffix);
  const imported = lists.get(importedList) ?? [];
  const kept = imported.filter((image) => !isSuperseded(image, held));
  if (kept.length < imported.length) await writeImageList(disk, cluster, importedList, kept);
  return [...lists.values()].flat().length > imported.length - kept.length;
}
