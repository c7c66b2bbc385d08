/**
 * Enters a local cluster into the user's shared image store before its hosts start, and takes it out again.
 *
 * Invariants:
 * - The cluster's link is created last, and the images in the agents' directories are removed only after that. So a
 *   migration that is interrupted at any step runs again.
 * - An agent's directory without a link has no records of pull credentials either, so it starts with no pulled images.
 */

import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { heldSuffix, pulledSuffix } from '../../kubelet/runtime/images/shared/shared-directory.ts';
import { sharedImagesFormat } from '../../migrations/shared-images.ts';
import { DiskError } from '../../platform/errors.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { sharedImagesDirectory } from '../data-directory.ts';
import { makeDirectory, removeDurably, renameDurably, writeFileAtomically } from '../files/atomic-file.ts';
import type { IdMapping } from '../namespaces/user-namespace.ts';
import {
  draftLinkName,
  linkName,
  openSharedDirectory,
  ownerFile,
  readLink,
  readOwner,
  storeOf,
  versionFile,
} from './cluster-link.ts';
import { copyNodeImages, hasNodeImages, removeNodeImages } from './node-images.ts';
import { withUserErrors } from './user-errors.ts';

export interface JoiningCluster {
  readonly dataDirectory: string;
  /** Undefined in the loopback mode. */
  readonly ids: IdMapping | undefined;
  /** Stops the pods that may still use the images in the agents' directories. */
  readonly stopPods: () => Promise<void>;
}

const platform = createOsPlatform({ hostname: 'drydock-local' });

/** Call it under the cluster's lock, when the agents' directories exist. Returns notices. @throws UserError, DiskError */
export async function joinImageStore(cluster: JoiningCluster): Promise<readonly string[]> {
  const { dataDirectory, ids } = cluster;
  const agents = readdirSync(dataDirectory).filter((name) => /^agent-\d+$/.test(name));
  const directories = agents.map((name) => join(dataDirectory, name));
  let lists = readLink(dataDirectory);
  if (lists === undefined) {
    try {
      createStore(sharedImagesDirectory());
    } catch (error) {
      if (!(error instanceof UserError || error instanceof DiskError)) throw error;
      const cause = error.message.replace(/[:;] choose another --data-dir$/, '');
      return [
        `each node stores its own images (${cause}): set XDG_DATA_HOME to a writable directory to share them`,
      ];
    }
    if (directories.some(hasNodeImages)) await cluster.stopPods();
    lists = await createLists(dataDirectory, sharedImagesDirectory(), async (created) => {
      if (directories.some(hasNodeImages))
        await withUserErrors(copyNodeImages(platform, { dataDirectory, agents, ids }, created));
      for (const directory of directories) writeLink(directory, linkName, created);
    });
  } else lists = await reclaimLists(dataDirectory, lists);
  for (const name of agents) {
    const linked = readLink(join(dataDirectory, name));
    if (linked === undefined)
      for (const suffix of [pulledSuffix, heldSuffix]) removeDurably(join(lists, name + suffix));
    if (linked !== lists) writeLink(join(dataDirectory, name), linkName, lists);
  }
  await removeNodeImages(directories, ids);
  return [];
}

/** Removes the cluster's lists. The files of its images stay in the store until that is pruned. */
export function leaveImageStore(dataDirectory: string): void {
  for (const name of [linkName, draftLinkName]) {
    const lists = readLink(dataDirectory, name);
    if (lists !== undefined && !belongsToOther(lists, dataDirectory)) removeDurably(lists);
    rmSync(join(dataDirectory, name), { force: true });
  }
}

function createStore(path: string): void {
  openSharedDirectory(platform, path);
  for (const name of ['layers', 'blobs', 'clusters', 'scratch']) makeDirectory(join(path, name));
  // Several clusters may start at once, so they must not share a temporary file.
  if (existsSync(join(path, versionFile))) return;
  const draft = join(path, `${versionFile}.${randomBytes(8).toString('hex')}`);
  writeFileAtomically(draft, `${sharedImagesFormat.version}\n`);
  renameDurably(draft, join(path, versionFile));
}

/** Creates a directory for the cluster's lists, calls `fill` with it, and then links the cluster to it. */
async function createLists(
  dataDirectory: string,
  store: string,
  fill: (lists: string) => Promise<void>,
): Promise<string> {
  const interrupted = readLink(dataDirectory, draftLinkName);
  if (interrupted !== undefined && !belongsToOther(interrupted, dataDirectory)) removeDurably(interrupted);
  const lists = join(realpathSync(store), 'clusters', randomBytes(8).toString('hex'));
  writeLink(dataDirectory, draftLinkName, lists);
  writeFileAtomically(join(lists, ownerFile), realpathSync(dataDirectory));
  await fill(lists);
  renameDurably(join(dataDirectory, draftLinkName), join(dataDirectory, linkName));
  return lists;
}

/** Handles a cluster that was moved or copied, and a store that was deleted. Returns the directory of the lists. */
async function reclaimLists(dataDirectory: string, lists: string): Promise<string> {
  createStore(storeOf(lists));
  if (!belongsToOther(lists, dataDirectory)) {
    const own = realpathSync(dataDirectory);
    if (readOwner(lists).directory !== own) writeFileAtomically(join(lists, ownerFile), own);
    return lists;
  }
  const copy = async (created: string): Promise<void> => {
    // The original may have pulled private images since, for which the nodes of the copy have no records.
    for (const name of readdirSync(lists).filter(
      (each) => each.endsWith('.json') && !each.endsWith(pulledSuffix),
    ))
      writeFileAtomically(join(created, name), readFileSync(join(lists, name), 'utf8'));
  };
  const store = openSharedDirectory(platform, storeOf(lists));
  return await createLists(dataDirectory, store.path, (created) =>
    withUserErrors(store.changingLists(() => copy(created))),
  );
}

/** Reports whether `dataDirectory` is a copy of the cluster that has these lists. */
function belongsToOther(lists: string, dataDirectory: string): boolean {
  const { directory, exists } = readOwner(lists);
  return exists && realpathSync(directory!) !== realpathSync(dataDirectory);
}

function writeLink(directory: string, name: string, target: string): void {
  const temporary = join(directory, `${linkName}.tmp`);
  rmSync(temporary, { force: true });
  symlinkSync(target, temporary);
  renameDurably(temporary, join(directory, name));
}
