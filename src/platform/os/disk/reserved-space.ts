/**
 * The reserved space of a server or an agent: files in its data directory that only hold blocks and inodes, for writes
 * that fail because the disk is full.
 *
 * A program that keeps writing takes released space at once. So a small file is written into a spare file, which then
 * takes its name. Other writes delete one piece of ballast at a time, and are repeated.
 */

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { mkdir, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { threadId } from 'node:worker_threads';

import { systemCode } from '../system-errors.ts';

const reserveName = 'reserved-space';
const spareFileCount = 128;
const spareFileBytes = 16 * 1024;
/** The last spare files are only for what a start needs: locks and the files of the data directory itself. */
const startFileCount = 48;
const ballastCount = 30;
const ballastPieceBytesMax = 1024 * 1024;
/** The ballast takes at most this part of a small disk. */
const diskShareMax = 0.01;
/** The reserve is refilled only while this many times its size is free, so that it does not fill the disk itself. */
const refillFactor = 4;

/** The directory with the reserve of this thread's server or agent. */
let reserve: string | undefined;

/** Lets this thread's writes use the reserved space of a data directory, if it has any. */
export function useReservedSpace(directory: string): void {
  reserve = join(directory, reserveName);
}

/** Runs a write to `path`, which must be repeatable, until it no longer fails for lack of space or no ballast is left. */
export async function withBallast<T>(path: string, write: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await write();
    } catch (error) {
      if (systemCode(error) !== 'ENOSPC' || !releaseBallast(path)) throw error;
    }
  }
}

/** Like `withBallast`, for a synchronous write. */
export function withBallastSync<T>(path: string, write: () => T): T {
  for (;;) {
    try {
      return write();
    } catch (error) {
      if (systemCode(error) !== 'ENOSPC' || !releaseBallast(path)) throw error;
    }
  }
}

/** Deletes one piece of ballast for a write to `path`. Returns false if that disk has none. */
export function releaseBallast(path: string): boolean {
  return takePiece('ballast', path, 0, (piece) => {
    fs.unlinkSync(piece);
    // ext4 reuses the blocks only after its journal has committed the deletion.
    withDescriptor(dirname(piece), 'r', fs.fsyncSync);
  });
}

/**
 * Replaces `path` with a spare file that has `bytes` and `mode`, after `error` has ended a write of them. Returns false
 * if the error has another cause than a full disk, or no spare file is available.
 */
export function writeSpareFile(
  error: unknown,
  path: string,
  bytes: Uint8Array,
  { mode, isForStart }: { readonly mode: number; readonly isForStart: boolean },
): boolean {
  if (systemCode(error) !== 'ENOSPC') return false;
  const isSmall = bytes.length <= spareFileBytes;
  return takePiece(
    isSmall ? 'file' : 'ballast',
    path,
    isSmall && !isForStart ? startFileCount : 0,
    (piece) => {
      withDescriptor(piece, 'r+', (descriptor) => {
        fs.writeFileSync(descriptor, bytes);
        fs.ftruncateSync(descriptor, bytes.length);
        fs.fchmodSync(descriptor, mode);
        fs.fsyncSync(descriptor);
      });
      fs.renameSync(piece, path);
    },
  );
}

/** Writes a whole file that a start needs, with mode 0600, also on a full disk. Throws the system's error. */
export function writeStartFile(path: string, text: string): void {
  withBallastSync(path, () => {
    try {
      fs.writeFileSync(path, text, { mode: 0o600 });
    } catch (error) {
      if (!writeSpareFile(error, path, Buffer.from(text), { mode: 0o600, isForStart: true })) throw error;
    }
  });
}

/** Calls `use` with a piece that no other thread has. Returns false if only `kept` pieces are left, or on any failure. */
function takePiece(
  kind: 'file' | 'ballast',
  path: string,
  kept: number,
  use: (piece: string) => void,
): boolean {
  if (reserve === undefined) return false;
  const taken = join(reserve, `taken-${threadId}`);
  try {
    if (deviceOf(path) !== deviceOf(reserve)) return false;
    const names = fs.readdirSync(reserve).filter((name) => name.startsWith(`${kind}-`));
    for (const name of names.slice(kept)) {
      try {
        fs.renameSync(join(reserve, name), taken);
      } catch (error) {
        if (systemCode(error) === 'ENOENT') continue;
        throw error;
      }
      use(taken);
      return true;
    }
  } catch (error) {
    // The caller reports the error of its own write.
    if (systemCode(error) === '') throw error;
  }
  return false;
}

function withDescriptor(path: string, flags: string, use: (descriptor: number) => void): void {
  const descriptor = fs.openSync(path, flags);
  try {
    use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Returns the device of a path, or of its nearest parent if it does not exist yet. */
function deviceOf(path: string): number {
  return fs.statSync(path, { throwIfNoEntry: false })?.dev ?? deviceOf(dirname(path));
}

/** Creates the missing pieces of the reserve in a data directory, if its disk has room. Rejects with the system's error. */
export async function fillReservedSpace(parent: string): Promise<void> {
  const { blocks, bavail, bsize, files, ffree } = await statfs(parent);
  const ballastBytes = Math.min(
    ballastPieceBytesMax,
    Math.floor((blocks * diskShareMax) / ballastCount) * bsize,
  );
  const pieces = [
    ...Array.from({ length: spareFileCount }, (_, i) => [`file-${i}`, spareFileBytes] as const),
    ...Array.from({ length: ballastCount }, (_, i) => [`ballast-${i}`, ballastBytes] as const),
  ];
  const totalBytes = pieces.reduce((sum, [, bytes]) => sum + bytes, 0);
  const hasInodes = files === 0 || ffree >= refillFactor * pieces.length;
  if (!hasInodes || bavail * bsize < refillFactor * totalBytes) return;
  const directory = join(parent, reserveName);
  // A recursive mkdir would recreate a data directory that was removed.
  await mkdir(directory, 0o700).catch((error: unknown) => {
    if (systemCode(error) !== 'EEXIST') throw error;
  });
  let content: Uint8Array | undefined;
  for (const [name, bytes] of pieces) {
    const path = join(directory, name);
    // The pieces are not synced, so a power cut can leave them short.
    if (((await stat(path).catch(() => undefined))?.size ?? -1) >= bytes) continue;
    await rm(path, { force: true });
    // Zeros would take no space on a file system that compresses.
    content ??= randomBytes(ballastPieceBytesMax);
    await writeFile(path, content.subarray(0, bytes), { mode: 0o600, flag: 'wx' });
  }
}
