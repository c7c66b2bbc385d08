import { randomUUID } from 'node:crypto';
import { link, readFile, readdir, rename, rm, writeFile } from 'node:fs/promises';

import { DiskError } from '../../errors.ts';
import type { DiskLock } from '../../disk.ts';
import { isProcessAlive, readProcessStat } from '../process/process-stat.ts';
import { diskError, systemCode } from '../system-errors.ts';
import { withBallast, writeSpareFile } from './reserved-space.ts';

/** The contents of a released lock file. */
const free = 'free\n';
/** The contents of a held lock file: the holder's PID and start ID. */
const holderPattern = /^([1-9]\d*) (\d*)\n$/;

/**
 * Locks a directory for this process.
 *
 * Lock files are numbered LOCK.1, LOCK.2 and so on. The creator of the newest file holds the lock until it
 * writes `free` to the file or dies. Each generation is created exclusively, and the newest is never removed.
 * If several processes find the holder dead at the same time, exactly one therefore creates the next
 * generation, however slow the others are.
 */
export async function lockDirectory(directory: string): Promise<DiskLock> {
  try {
    return await takeLock(directory);
  } catch (error) {
    throw error instanceof DiskError ? error : diskError(error, 'lock', directory);
  }
}

async function takeLock(directory: string): Promise<DiskLock> {
  const newest = await newestGeneration(directory);
  if (newest > 0) await requireFree(directory, lockPath(directory, newest));
  const mine = newest + 1;
  const path = lockPath(directory, mine);
  const startId = readProcessStat(process.pid)?.startId ?? '';
  if (!(await createAtomically(path, `${process.pid} ${startId}\n`)))
    throw lockedError(directory, 'another process');
  if ((await newestGeneration(directory)) !== mine) {
    // Newer generations appeared since we listed them, and our generation had already been created and
    // removed.
    await rm(path, { force: true });
    throw lockedError(directory, 'another process');
  }
  for (const generation of await generations(directory)) {
    if (generation < mine) await rm(lockPath(directory, generation), { force: true });
  }
  let held = true;
  return {
    release: async () => {
      if (!held) return;
      held = false;
      const temporary = `${path}.${randomUUID()}.tmp`;
      try {
        await writeDurably(temporary, free);
        await withBallast(path, () => rename(temporary, path));
      } catch (error) {
        throw diskError(error, 'unlock', directory);
      }
    },
  };
}

/** Returns the PID of the running process that has locked `directory`, or undefined if there is none. */
export async function findLockHolder(directory: string): Promise<number | undefined> {
  try {
    const text = await readFile(lockPath(directory, await newestGeneration(directory)), 'utf8');
    const [, pid, startId = ''] = holderPattern.exec(text) ?? [];
    return pid !== undefined && isProcessAlive(Number(pid), startId) ? Number(pid) : undefined;
  } catch (error) {
    if (['ENOENT', 'ENOTDIR'].includes(systemCode(error))) return undefined;
    throw diskError(error, 'read the lock of', directory);
  }
}

/** Rejects with ELOCKED if the holder of the lock file is alive. */
async function requireFree(directory: string, path: string): Promise<void> {
  let text: string;
  try {
    text = await readFile(path, 'utf8');
  } catch (error) {
    // The holder of a newer generation removed the file.
    if (systemCode(error) === 'ENOENT') throw lockedError(directory, 'another process');
    throw error;
  }
  if (text === free) return;
  const found = holderPattern.exec(text);
  if (found === null) {
    const message = `${path} is not a valid lock file: if no process uses ${directory}, remove it`;
    throw new DiskError('ELOCKED', directory, message);
  }
  const [, pid, startId] = found;
  if (isProcessAlive(Number(pid), startId ?? '')) throw lockedError(directory, `process ${pid}`);
}

function lockedError(directory: string, holder: string): DiskError {
  const message = `${directory} is in use by ${holder}: stop it, or use another directory`;
  return new DiskError('ELOCKED', directory, message);
}

function lockPath(directory: string, generation: number): string {
  return `${directory}/LOCK.${generation}`;
}

async function generations(directory: string): Promise<number[]> {
  const names = (await readdir(directory)).filter((name) => /^LOCK\.[1-9]\d*$/.test(name));
  return names.map((name) => Number(name.slice('LOCK.'.length)));
}

/** Returns the newest generation, or 0 if there is none. */
async function newestGeneration(directory: string): Promise<number> {
  return Math.max(0, ...(await generations(directory)));
}

function writeDurably(path: string, text: string): Promise<void> {
  const mode = 0o600;
  return withBallast(path, () =>
    writeFile(path, text, { mode, flush: true }).catch((error: unknown) => {
      if (!writeSpareFile(error, path, Buffer.from(text), { mode, isForStart: true })) throw error;
    }),
  );
}

/** Atomically creates a file with its contents. Returns false if the file exists. */
async function createAtomically(path: string, text: string): Promise<boolean> {
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    // Sync first, or a power loss could leave an empty lock file, which cannot safely be treated as free.
    await writeDurably(temporary, text);
    await withBallast(path, () => link(temporary, path));
    return true;
  } catch (error) {
    if (systemCode(error) === 'EEXIST') return false;
    throw error;
  } finally {
    await rm(temporary, { force: true });
  }
}
