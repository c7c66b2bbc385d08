/**
 * Chooses where an agent keeps Secrets, tokens and memory-backed emptyDirs, which is never on disk. Root avoids /dev/shm,
 * because logind deletes a user's files there at their last logout (`RemoveIPC=` in logind.conf(5)), even in nested
 * mounts, and the files of pods can belong to any user.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, readFileSync } from 'node:fs';

import { fnv1a64 } from '../../base/hash.ts';
import { UserError } from '../../base/user-error.ts';
import { runTool } from '../../kubelet/volumes/host-tools.ts';
import { removePodDirectory } from '../../kubelet/volumes/removal.ts';
import { DiskError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';

const runDirectory = '/run/drydock';
/** One tmpfs for all agents of root. It is not in a data directory, so that those can still be removed or copied. */
const privateRoot = `${runDirectory}/memory`;
const sharedRoot = '/dev/shm';
/** Exists on hosts with logind or elogind. */
const logindDirectory = '/run/systemd/seats';
const lingerDirectory = '/var/lib/systemd/linger';
/** logind leaves the files of system users alone. */
const systemUidMax = 999;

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

/**
 * Prepares and returns the directory of the agent in `directory`.
 *
 * @throws UserError if the agent has no private directory in memory
 */
export async function openMemoryDirectory(platform: Platform, directory: string): Promise<string> {
  const [own, shared] = memoryDirectoriesOf(directory);
  if (process.getuid?.() === 0 && (await mountPrivateRoot(platform, own))) return own;
  const failure = `failed to prepare ${shared} for the Secrets of pods`;
  try {
    await platform.disk.makeDirectory(shared);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new UserError(`${failure}: ${error.message}; mount a writable tmpfs at ${sharedRoot}`);
  }
  if (!isOwnDirectory(shared))
    throw new UserError(`${failure}: it is a link or belongs to another user; remove it`);
  return shared;
}

/**
 * Returns an error message if logind can empty /dev/shm under the agent's pods. It waits for the processes of the user's
 * sessions and of their service manager, so only an agent that runs elsewhere is at risk, such as in a system service.
 */
export function findLogoutRisk(uid = process.getuid?.() ?? 0, root = ''): string | undefined {
  if (uid <= systemUidMax || !existsSync(root + logindDirectory)) return undefined;
  if (readFileSync(`${root}/proc/self/cgroup`, 'utf8').includes(`/user-${uid}.slice/`)) return undefined;
  const user = spawnSync('id', ['-nu', String(uid)], { encoding: 'utf8' });
  const name = user.status === 0 ? user.stdout.trim() : undefined;
  // A user without a name cannot log in.
  if (name === undefined || existsSync(`${root}${lingerDirectory}/${name}`)) return undefined;
  return `logind would delete the Secrets and memory volumes of pods in ${sharedRoot} when ${name} logs out: run \`sudo loginctl enable-linger ${name}\``;
}

/** Returns a directory that the agent has, although it now uses `memoryDirectory` instead. */
export function findAbandonedMemory(directory: string, memoryDirectory: string): string | undefined {
  const [, shared] = memoryDirectoriesOf(directory);
  return [shared, `${directory}/memory`].find((path) => path !== memoryDirectory && isOwnDirectory(path));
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
