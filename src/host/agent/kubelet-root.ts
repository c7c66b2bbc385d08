/**
 * /var/lib/kubelet, where the manifests of CSI drivers and device plugins expect the kubelet's sockets and mount points.
 * The rest of an agent's data stays in its data directory, so that nothing moves under running pods.
 */

import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import type { AgentSettings } from '../../cluster/settings.ts';
import { findMountOf, readMountTable } from '../../kubelet/runtime/isolation/mount-table.ts';
import { runTool } from '../../kubelet/volumes/host-tools.ts';
import { DiskError } from '../../platform/errors.ts';
import { withDirectoryLocked } from '../../platform/locked-directory.ts';
import type { Platform } from '../../platform/platform.ts';
import { holds } from '../data-directory.ts';
import { removeDurably, writeFileAtomically } from '../files/atomic-file.ts';
import { readInput } from '../files/input-file.ts';

const standardRoot = '/var/lib/kubelet';
const subdirectories = ['pods', 'plugins', 'plugins_registry', 'device-plugins'];
/** Contains the data directory of the agent that uses the root. */
const ownerFile = 'drydock-agent';
/** Files that Kubernetes' kubelet or kubeadm writes, and an agent does not. */
const foreignFiles = ['cpu_manager_state', 'memory_manager_state', 'kubeadm-flags.env', 'pki/kubelet.crt'];

/** Prepares and returns /var/lib/kubelet for the agent in `directory`. Returns undefined if it is unavailable. */
export async function openKubeletRoot(
  platform: Platform,
  directory: string,
  { mode }: Pick<AgentSettings, 'mode'>,
): Promise<string | undefined> {
  if (mode !== 'multi-host' || process.getuid?.() !== 0) return undefined;
  const { logger } = platform;
  const conflict = await claimKubeletRoot(platform, directory, standardRoot);
  if (conflict !== undefined) {
    logger.warn('/var/lib/kubelet is unavailable, so CSI drivers and device plugins cannot register there', {
      problem: conflict,
    });
    return undefined;
  }
  const problem = await shareMounts(platform, realpathSync(standardRoot));
  if (problem !== undefined)
    logger.warn('failed to make /var/lib/kubelet a shared mount, which CSI drivers need', { problem });
  return standardRoot;
}

/** Creates the layout in `root` for the agent in `directory`. Returns why it cannot, or undefined. */
export async function claimKubeletRoot(
  platform: Platform,
  directory: string,
  root: string,
): Promise<string | undefined> {
  try {
    if (!isOwner(directory, root)) {
      // The first check keeps even the lock file out of another kubelet's directory.
      requireUnused(root);
      await platform.disk.makeDirectory(root);
      await withDirectoryLocked(platform, root, () => {
        requireUnused(root);
        writeFileAtomically(join(root, ownerFile), canonicalPath(directory));
        return Promise.resolve();
      });
    }
    for (const name of subdirectories) await platform.disk.makeDirectory(join(root, name));
    return undefined;
  } catch (error) {
    if (error instanceof UserError || error instanceof DiskError) return error.message;
    throw error;
  }
}

/** Returns the entries of the root that belong to the agent in `directory`. */
export function kubeletRootPaths(directory: string): readonly string[] {
  if (process.getuid?.() !== 0 || !isOwner(directory, standardRoot)) return [];
  const locks = readdirSync(standardRoot).filter((name) => name.startsWith('LOCK.'));
  // The owner file goes last, so that an interrupted removal can be repeated.
  return [...subdirectories, ...locks, ownerFile].map((name) => join(standardRoot, name));
}

/** Undoes `openKubeletRoot`. The operator's own files, such as seccomp profiles, and own mounts stay. */
export async function removeKubeletRoot(platform: Platform, directory: string): Promise<void> {
  const paths = kubeletRootPaths(directory);
  if (paths.length === 0) return;
  for (const path of paths) removeDurably(path);
  const root = realpathSync(standardRoot);
  const table = await readMountTable(platform.disk);
  const [own, parent] = [root, dirname(root)].map((path) => findMountOf(table, path));
  if (own !== undefined && parent !== undefined && own !== parent) {
    const isBoundToItself =
      own.device === parent.device && own.root === join(parent.root, relative(parent.path, root));
    if (!isBoundToItself || (await runTool(platform, ['umount', root])) !== undefined) return;
  }
  if (root === standardRoot && readdirSync(root).length === 0) removeDurably(root);
}

function isOwner(directory: string, root: string): boolean {
  return (
    readInput(join(root, ownerFile)) === canonicalPath(directory) &&
    findEntry(root, foreignFiles) === undefined
  );
}

/** @throws UserError if another kubelet or agent uses `root` */
function requireUnused(root: string): void {
  const owner = readInput(join(root, ownerFile));
  const pods = existsSync(join(root, 'pods/')) ? readdirSync(join(root, 'pods')) : [];
  // Empty directories do not count, because the hostPath volumes of a driver create them.
  const inUse = ['config.yaml', 'device-plugins/kubelet.sock', ...pods.map((uid) => `pods/${uid}`)];
  const found = findEntry(root, owner === undefined ? [...foreignFiles, ...inUse] : foreignFiles);
  if (found !== undefined)
    throw new UserError(
      `${found} belongs to another kubelet: uninstall that, move its files away, and restart the agent`,
    );
  if (owner !== undefined && holds('agent', owner)) throw new UserError(`the agent in ${owner} uses ${root}`);
}

function findEntry(root: string, names: readonly string[]): string | undefined {
  return names.map((name) => join(root, name)).find((path) => existsSync(path));
}

function canonicalPath(path: string): string {
  return existsSync(path) ? realpathSync(path) : resolve(path);
}

/** Lets a driver's mounts below `root` reach the host, without changing the propagation of the host's other mounts. */
async function shareMounts(platform: Platform, root: string): Promise<string | undefined> {
  const mount = findMountOf(await readMountTable(platform.disk), root);
  if (mount?.isShared === true) return undefined;
  const bind = mount?.path === root ? [] : ['--rbind', root];
  return await runTool(platform, ['mount', '--make-rshared', ...bind, root]);
}
