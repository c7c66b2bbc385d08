/** Keeps the disk space with which a server or an agent starts and works on a disk that others have filled. */

import { execFile } from 'node:child_process';
import { readdir, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { fillReservedSpace, releaseBallast } from '../platform/os/disk/reserved-space.ts';
import { messageOf } from '../platform/os/system-errors.ts';
import type { Platform } from '../platform/platform.ts';
import { segmentNumbers, segmentPath } from '../wal/segment.ts';
import { holds, isOfLocalCluster, type HostRole } from './data-directory.ts';

const checkMillis = 2000;
/** The reserve is inspected at every this many checks. */
const refillChecks = 15;
/** The space that is allocated beyond the end of each growing file of the store, and its largest share of a disk. */
const headroomBytesMax = 32 * 1024 * 1024;
const headroomShareMax = 0.01;
/** On a full disk, a file with less headroom than this gets a step of it from the reserve. */
const headroomBytesMin = 2 * 1024 * 1024;
const headroomStepBytes = 512 * 1024;

/** Refills the reserve in `directory`, and the headroom of a server's store, until `signal` aborts. */
export async function keepReservedSpace(
  { clock, logger }: Pick<Platform, 'clock' | 'logger'>,
  role: HostRole,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  // The hosts of a local cluster share the user's disk, and are disposable.
  const isLocal = isOfLocalCluster(directory);
  let reported: string | undefined;
  for (let check = 0; await clock.sleep(checkMillis, signal); check++) {
    // The mount point of a disk that was unmounted must stay empty.
    if (isLocal || !holds(role, directory)) continue;
    try {
      if (check % refillChecks === 0) await fillReservedSpace(directory);
      if (role === 'server') for (const path of await growingFilesOf(directory)) await extendHeadroom(path);
    } catch (error) {
      const problem = messageOf(error);
      if (problem !== reported) logger.warn('failed to reserve disk space, retrying', { problem });
      reported = problem;
      // The file system may not support fallocate at all.
      await clock.sleep(refillChecks * checkMillis, signal);
    }
  }
}

/** Returns the store's database and the newest segment of its log. */
async function growingFilesOf(directory: string): Promise<readonly string[]> {
  const log = join(directory, 'etcd/wal');
  const newest = segmentNumbers(await readdir(log).catch(() => [])).at(-1);
  if (newest === undefined) return [];
  const backends = (await readdir(join(directory, 'etcd'))).filter((name) => name.startsWith('db-'));
  return [segmentPath(log, newest), ...backends.map((name) => join(directory, 'etcd', name, 'data.mdb'))];
}

/**
 * Allocates blocks beyond the end of a file, without changing its size. Unlike space that is released when it is needed,
 * they cannot go to another writer.
 */
async function extendHeadroom(path: string): Promise<void> {
  const file = await stat(path).catch(() => undefined);
  if (file === undefined) return;
  const { blocks, bfree, bsize } = await statfs(path);
  const wantedBytes = Math.min(headroomBytesMax, Math.floor(blocks * headroomShareMax) * bsize);
  const presentBytes = Math.max(0, file.blocks * 512 - file.size);
  if (presentBytes >= wantedBytes * 0.75) return;
  const isFull = bfree * bsize < wantedBytes;
  if (isFull && (presentBytes >= Math.min(headroomBytesMin, wantedBytes / 2) || !releaseBallast(path)))
    return;
  const bytes = isFull ? presentBytes + headroomStepBytes : wantedBytes;
  const range = ['--offset', String(file.size), '--length', String(bytes)];
  await promisify(execFile)('fallocate', ['--keep-size', ...range, '--', path]).catch((error: unknown) => {
    // Another writer has taken the released space, and the next check tries again.
    if (!isFull) throw error;
  });
}
