/**
 * Chooses where an agent keeps Secrets, tokens and memory-backed emptyDirs. /dev/shm is unsafe on most hosts, because
 * logind deletes a user's files there at their last logout (`RemoveIPC=` in logind.conf(5)), even in nested mounts.
 */

import { accessSync, constants, existsSync, lstatSync } from 'node:fs';

import { fnv1a64 } from '../../base/hash.ts';
import { runTool } from '../../kubelet/volumes/host-tools.ts';
import { removePodDirectory } from '../../kubelet/volumes/removal.ts';
import type { Platform } from '../../platform/platform.ts';

const runDirectory = '/run/drydock';
/** One tmpfs for all agents of root. It is not in a data directory, so that those can still be removed or copied. */
const privateRoot = `${runDirectory}/memory`;
const sharedRoot = '/dev/shm';
/** Exists on hosts with logind or elogind. */
const logindDirectory = '/run/systemd/seats';

/** Serializes the agents of a host. The lock is on the parent, because a mount replaces the directory itself. */
const lockScript = `set -e; umask 077; mkdir -p ${runDirectory}; exec 9<${runDirectory}; flock 9; mkdir -p ${privateRoot}`;
/** mountpoint(1) would also accept a mount that a later one on /run hides. */
const mountTest = `[ "$(stat -c %d ${privateRoot})" != "$(stat -c %d ${runDirectory})" ]`;
/** /run itself is small and often `noexec`. Linux has `noswap` since 6.4. The argument is the agent's directory. */
const mountScript = `${lockScript}
mountWith() { mount -n -t tmpfs -o "nosuid,nodev,mode=700$1" drydock ${privateRoot}; }
${mountTest} || mountWith ,noswap 2>/dev/null || mountWith ''
mkdir -p "$1"`;
const unmountScript = `${lockScript}
[ -z "$(ls -A ${privateRoot})" ] || exit 0
! ${mountTest} || umount -n -l ${privateRoot}
rmdir ${privateRoot}`;

/** Prepares and returns the directory of the agent in `directory`. Without one, the agent uses its data directory. */
export async function openMemoryDirectory(
  platform: Platform,
  directory: string,
): Promise<string | undefined> {
  const [own, shared] = memoryDirectoriesOf(directory);
  if (process.getuid?.() === 0 && (await mountPrivateRoot(platform, own))) return own;
  return isSharedRootSafe() ? shared : undefined;
}

/** Returns the agent's directory in /dev/shm if it has one, but now uses `memoryDirectory` instead. */
export function findAbandonedMemory(
  directory: string,
  memoryDirectory: string | undefined,
): string | undefined {
  const [, shared] = memoryDirectoriesOf(directory);
  return memoryDirectory !== shared && isOwnDirectory(shared) ? shared : undefined;
}

/** Returns the memory directories that the agent in `directory` may have outside it. */
export function memoryDirectoriesOf(directory: string): readonly [own: string, shared: string] {
  const id = fnv1a64(directory).toString(16);
  return [`${privateRoot}/${id}`, `${sharedRoot}/drydock-${id}`];
}

/** Discards the volumes of an agent whose pods have stopped. The last agent of the host also removes the tmpfs. */
export async function removeMemoryDirectories(platform: Platform, directory: string): Promise<void> {
  for (const path of [...memoryDirectoriesOf(directory), `${directory}/memory`].filter(isOwnDirectory))
    await removePodDirectory(platform, path);
  if (process.getuid?.() !== 0 || !existsSync(privateRoot)) return;
  const problem = await runTool(platform, ['sh', '-c', unmountScript]);
  if (problem !== undefined) platform.logger.warn('failed to remove the tmpfs for Secrets', { problem });
}

async function mountPrivateRoot(platform: Platform, own: string): Promise<boolean> {
  const problem = await runTool(platform, ['sh', '-c', mountScript, 'sh', own]);
  if (problem !== undefined) platform.logger.info('failed to mount a tmpfs for Secrets', { problem });
  return problem === undefined;
}

/** Any user can create a directory or a link in /dev/shm. */
function isOwnDirectory(path: string): boolean {
  const found = existsSync(path) ? lstatSync(path) : undefined;
  return found?.isDirectory() === true && found.uid === process.getuid?.();
}

function isSharedRootSafe(): boolean {
  try {
    accessSync(sharedRoot, constants.W_OK);
  } catch {
    return false;
  }
  return !existsSync(logindDirectory);
}
