/**
 * Connects a local cluster with the user's shared image store. The cluster's directory, and that of each of its agents,
 * has a link to the cluster's lists in the store. So a cluster keeps its store when XDG_DATA_HOME changes.
 */

import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { SharedDirectory } from '../../kubelet/runtime/images/shared/shared-directory.ts';
import { sharedImagesFormat } from '../../migrations/shared-images.ts';
import type { Platform } from '../../platform/platform.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { toolEnvironment } from '../namespaces/commands.ts';

export const linkName = 'shared-images';
/** The link of a cluster whose images are still being moved into the store. */
export const draftLinkName = `${linkName}.draft`;
/** The file beside a cluster's lists that has the path of the cluster's directory. */
export const ownerFile = 'directory';
export const versionFile = 'version';

/** Returns the directory of the lists that a cluster or an agent uses, or undefined if each agent has its own images. */
export function readLink(directory: string, name = linkName): string | undefined {
  const path = join(directory, name);
  return existsSync(`${directory}/`) && lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
    ? readlinkSync(path)
    : undefined;
}

export function storeOf(lists: string): string {
  return dirname(dirname(lists));
}

/** Returns the store of a cluster or an agent as a list, which is empty if it has none. */
export function sharedStoresOf(directory: string): readonly string[] {
  const lists = readLink(directory);
  return lists === undefined ? [] : [storeOf(lists)];
}

/** Returns the cluster's directory as of its last start, and whether that directory still uses these lists. */
export function readOwner(lists: string): {
  readonly directory: string | undefined;
  readonly exists: boolean;
} {
  const directory = readTextIfExists(join(lists, ownerFile));
  const exists =
    directory !== undefined && [linkName, draftLinkName].some((name) => readLink(directory, name) === lists);
  return { directory, exists };
}

/** @throws UserError if a newer release has used the store */
export function openSharedDirectory(platform: Platform, path: string): SharedDirectory {
  sharedImagesFormat.check(Number(readTextIfExists(join(path, versionFile)) ?? 1), path);
  const toolPath = toolEnvironment()['PATH'] ?? '';
  return new SharedDirectory(platform, path, { toolPath, isRoot: process.getuid?.() === 0 });
}
