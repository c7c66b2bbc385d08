/**
 * Replaces the files of a stopped server as one step, for a restore or a recovery.
 *
 * The new files are written to `restoring`. Renaming that directory to `restored-TIME` commits them. They are then
 * moved into place, and the files that they replace are kept. A crash before the commit leaves the server as it
 * was. After the commit, the next restore or start of the server moves the remaining files.
 */

import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { withDirectoryLocked } from '../component.ts';
import { makeDirectory, syncPath } from '../files/atomic-file.ts';
import { findMountPoints } from '../files/mount-points.ts';
import { requireStopped, serverConfigFile } from '../server/server-files.ts';

export const storeDirectory = 'etcd';
const stagingName = 'restoring';
const committedPattern = /^restored-(\d{4}-[\d-]+T[\d.-]+Z)$/;
/** Files that belong to a cluster's keys. They are obsolete once `pki` is replaced. */
const filesOfKeys = ['agent-token', 'api-access.json', 'pid'];

/**
 * Calls `write` with an empty directory, and then replaces the entries of `directory` with the ones that it wrote.
 * Returns the result of `write`, and where the previous store is now, if there was one.
 *
 * @throws UserError if the server is running; DiskError
 */
export async function replaceServerData<T>(
  directory: string,
  write: (staging: string) => Promise<T>,
): Promise<T & { readonly replaced: string | undefined }> {
  await requireStopped(directory, 'server');
  makeDirectory(directory);
  return await withLock(directory, async () => {
    const staging = join(directory, stagingName);
    const time = new Date().toISOString().replaceAll(':', '-');
    rmSync(staging, { recursive: true, force: true });
    makeDirectory(staging);
    let result: T;
    try {
      result = await write(staging);
      // A server that was already starting when `staging` was created has locked its store by now.
      await requireStopped(directory, 'server');
      await rejectMountPoints(readdirSync(staging).map((name) => join(directory, name)));
      syncPath(staging);
      renameSync(staging, join(directory, `restored-${time}`));
    } catch (error) {
      rmSync(staging, { recursive: true, force: true });
      throw error;
    }
    moveIntoPlace(directory, time);
    const replaced = join(directory, `${storeDirectory}-replaced-${time}`);
    return { ...result, replaced: existsSync(replaced) ? replaced : undefined };
  });
}

/**
 * Completes a replacement that was interrupted after its commit. Call it before reading the server's files.
 *
 * @throws UserError if a restore is running
 */
export async function finishReplacement(directory: string): Promise<void> {
  if (committedTimes(directory).length === 0 && !existsSync(join(directory, stagingName))) return;
  await withLock(directory, async () => {
    for (const time of committedTimes(directory)) moveIntoPlace(directory, time);
    // On an empty host, the uncommitted files stay, as the evidence for `rejectInterruptedRestore`.
    if (existsSync(join(directory, serverConfigFile)))
      rmSync(join(directory, stagingName), { recursive: true, force: true });
  });
}

/** Prevents a new, empty cluster on a host where a restore was interrupted. @throws UserError */
export function rejectInterruptedRestore(directory: string): void {
  const staging = join(directory, stagingName);
  if (!existsSync(staging)) return;
  throw new UserError(
    `a restore into ${directory} was interrupted: run \`drydock snapshot restore\` again, or remove ${staging} to start without the snapshot`,
  );
}

/** A mount point cannot be set aside, so a committed replacement could never be completed. */
async function rejectMountPoints(paths: readonly string[]): Promise<void> {
  const mounted = (await findMountPoints(paths)).find((path) => paths.includes(path));
  if (mounted === undefined) return;
  throw new UserError(
    `cannot replace ${mounted}, because a file system is mounted on it: move its files to the disk of the data directory, unmount it, and run this again`,
  );
}

function withLock<T>(directory: string, run: () => Promise<T>): Promise<T> {
  return withDirectoryLocked(createOsPlatform({ hostname: 'restore' }), directory, run);
}

function committedTimes(directory: string): readonly string[] {
  let names: readonly string[];
  try {
    names = readdirSync(directory);
  } catch {
    // The caller reports an unusable directory when it opens its files.
    return [];
  }
  return names.flatMap((name) => committedPattern.exec(name)?.[1] ?? []).toSorted();
}

/** Moves the committed files into `directory`. It can be interrupted at any point and repeated. */
function moveIntoPlace(directory: string, time: string): void {
  const committed = join(directory, `restored-${time}`);
  const setAside = (name: string): void => {
    if (!existsSync(join(directory, name))) return;
    const others = join(directory, `files-replaced-${time}`);
    if (name !== storeDirectory) mkdirSync(others, { recursive: true, mode: 0o700 });
    const target = name === storeDirectory ? join(directory, `${name}-replaced-${time}`) : join(others, name);
    renameSync(join(directory, name), target);
  };
  try {
    syncPath(directory);
    // server.json comes last, because its presence marks the server as initialized.
    const names = readdirSync(committed).toSorted(
      (a, b) =>
        Number(a === serverConfigFile) - Number(b === serverConfigFile) ||
        Number(b === 'pki') - Number(a === 'pki'),
    );
    if (names.includes('pki')) filesOfKeys.forEach(setAside);
    for (const name of names) {
      setAside(name);
      renameSync(join(committed, name), join(directory, name));
    }
    syncPath(directory);
    rmSync(committed, { recursive: true });
  } catch (error) {
    throw diskError(error, 'move the restored files into', directory);
  }
}
