/** Opens and copies the LMDB files of a backend (lmdb-backend.ts). */

import { rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';

import type { Database, RootDatabase } from 'lmdb';

import type { DiskFile } from '../../../platform/disk.ts';
import { DiskError, replaceMemberRemedy } from '../../../platform/errors.ts';
import { checkMapGrowth, chooseMapBytes, type MapStats } from './lmdb-map.ts';
import { OsDisk } from '../../../platform/os/disk/os-disk.ts';

// The CommonJS build is one file, which loads faster than the 20 files of the ES module.
const { open } = createRequire(import.meta.url)('lmdb') as typeof import('lmdb');

export const dataFile = 'data.mdb';
/** The file into which a backend is copied before it replaces `dataFile`. */
export const copyFile = 'copy.mdb';

/** The limits of one transaction of a copy. The event loop runs between transactions. */
const copyBatchBytes = 2 * 1024 * 1024;
const copyBatchEntries = 2000;

/** Totals that are stored with every transaction, because recomputing them at startup would be too slow. */
export interface Counts {
  readonly format: number;
  readonly directoryFormat: number;
  readonly records: number;
  readonly liveBytes: number;
}

export interface Environment {
  readonly root: RootDatabase<Counts, string>;
  readonly blocks: Database<Buffer, Buffer>;
  readonly values: Database<Buffer, string>;
}

/** Opens or creates the environment in `directory`. @throws DiskError */
export async function openEnvironment(directory: string): Promise<Environment> {
  removeCopy(directory);
  await checkMetaPages(directory);
  try {
    const root = openRoot(directory, 'data');
    const { pageSize, lastPageNumber } = root.getStats() as MapStats;
    const needed = (lastPageNumber + 1) * pageSize;
    const { size } = statSync(`${directory}/${dataFile}`);
    // Reading a page beyond the end of the file would kill the process with SIGBUS.
    if (size > 0 && size < needed) {
      void root.close();
      throw corruptionError(directory, `is truncated: it has ${size} bytes, expected at least ${needed}`);
    }
    return withTables(root);
  } catch (error) {
    if (error instanceof DiskError) throw error;
    const reason = error instanceof Error ? error.message : String(error);
    throw corruptionError(directory, `cannot be opened: ${reason}`, error);
  }
}

/**
 * Copies the entries of `source`, which must not be written meanwhile, into the new file `copyFile`. Unlike
 * LMDB's own copy, it takes no bytes from the unused parts of pages. Resolves with undefined if `isCancelled`
 * returns true first.
 *
 * @throws DiskError
 */
export async function copyEnvironment(
  directory: string,
  source: Environment,
  isCancelled: () => boolean,
): Promise<Environment | undefined> {
  if (process.platform === 'win32') {
    const message = `cannot rewrite the database ${directory}: Windows cannot replace an open file; save and restore a snapshot instead`;
    throw new DiskError('EIO', directory, message);
  }
  let copy: Environment | undefined;
  let isComplete = false;
  try {
    const target = (copy = withTables(openRoot(directory, 'copy')));
    let writes: (() => Promise<boolean>)[] = [];
    let bytes = 0;
    const commit = async (): Promise<void> => {
      checkRoom(directory, target, bytes);
      // Each operation rejects along with the batch, so handle only the batch's error.
      await target.root.batch(() => writes.forEach((write) => void write().catch(() => {})));
      [writes, bytes] = [[], 0];
    };
    for (const entry of entriesOf(source, target)) {
      writes.push(entry.write);
      bytes += entry.bytes;
      if (bytes >= copyBatchBytes || writes.length >= copyBatchEntries) await commit();
      if (isCancelled()) return undefined;
    }
    const counts = source.root.get('counts');
    if (counts !== undefined) writes.push(() => target.root.put('counts', counts));
    await commit();
    isComplete = !isCancelled();
    return isComplete ? target : undefined;
  } catch (error) {
    if (error instanceof DiskError) throw error;
    const cause = await commitReason(error);
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `cannot rewrite the database ${directory}: ${reason}; free disk space for a copy of ${dataFile}`;
    throw new DiskError('EIO', directory, message, { cause });
  } finally {
    if (!isComplete) {
      await copy?.root.close();
      removeCopy(directory);
    }
  }
}

/** Reads the blocks and values of `source` one by one, each with the function that writes it to `target`. */
function* entriesOf(
  source: Environment,
  target: Environment,
): Generator<{ readonly bytes: number; readonly write: () => Promise<boolean> }> {
  for (const { key, value } of source.blocks.getRange()) {
    const ownKey = Buffer.from(key);
    yield { bytes: value.length, write: () => target.blocks.put(ownKey, value) };
  }
  for (const { key, value } of source.values.getRange())
    yield { bytes: value.length, write: () => target.values.put(key, value) };
}

/** Removes what an interrupted or finished copy has left. */
export function removeCopy(directory: string): void {
  for (const name of [copyFile, `${copyFile}-lock`]) rmSync(`${directory}/${name}`, { force: true });
}

/** Call this before each transaction, with the size of its data. @throws DiskError */
export function checkRoom(directory: string, { root }: Environment, bytes: number): void {
  checkMapGrowth(directory, root.getStats() as MapStats, bytes);
}

function openRoot(directory: string, file: 'data' | 'copy'): RootDatabase<Counts, string> {
  // A copy becomes about as large as the data file, at most.
  const fileBytes = statSync(`${directory}/${dataFile}`, { throwIfNoEntry: false })?.size ?? 0;
  return open<Counts, string>({
    path: file === 'copy' ? `${directory}/${copyFile}` : directory,
    // Otherwise lmdb treats a path that contains a dot as a file.
    noSubdir: file === 'copy',
    encoding: 'json',
    maxDbs: 4,
    mapSize: chooseMapBytes(directory, fileBytes),
    // Resolve a commit only after it is synced (L3 in lmdb-backend.ts).
    overlappingSync: false,
    // Start transactions only for our explicit batches (L1).
    eventTurnBatching: false,
    // Zero the unused part of each page, which could otherwise take plaintext Secrets from the heap to disk.
    noMemInit: false,
  });
}

function withTables(root: RootDatabase<Counts, string>): Environment {
  return {
    root,
    blocks: root.openDB('blocks', { encoding: 'binary', keyEncoding: 'binary' }),
    values: root.openDB('values', { encoding: 'binary' }),
  };
}

/**
 * Returns the cause of a failed transaction, which lmdb delivers through the error's `commitError` promise.
 */
export async function commitReason(failure: unknown): Promise<unknown> {
  const details = (failure as { commitError?: Promise<unknown> }).commitError;
  if (details === undefined) return failure;
  const reason = details.then(
    () => failure,
    (cause: unknown) => cause,
  );
  const timeout = new Promise<unknown>((resolve) => void setTimeout(resolve, 100, failure));
  return await Promise.race([reason, timeout]);
}

/**
 * Offsets of the magic number, version and page size in an LMDB meta page. The file starts with two such
 * pages.
 */
const metaLayout = { magic: 24, version: 28, pageSize: 48, bytes: 64 };
const lmdbMagic = 0xbeef_c0de;
const lmdbVersion = 2;

/** Validates the meta pages, because LMDB trusts its file and crashes with SIGSEGV on an invalid one. */
async function checkMetaPages(directory: string): Promise<void> {
  const disk = new OsDisk();
  const path = `${directory}/${dataFile}`;
  if (!(await disk.exists(path))) return;
  await using file = await disk.open(path, 'read');
  // An empty file is left by an interrupted first start.
  if ((await file.size()) === 0) return;
  const pageSize = await checkMetaPage(directory, file, 0);
  await checkMetaPage(directory, file, pageSize);
}

/** Validates one meta page and returns its page size. @throws DiskError */
async function checkMetaPage(directory: string, file: DiskFile, offset: number): Promise<number> {
  const meta = await file.read(offset, metaLayout.bytes);
  if (meta.length < metaLayout.bytes) {
    throw corruptionError(directory, `is truncated: it has ${await file.size()} bytes`);
  }
  const view = new DataView(meta.buffer, meta.byteOffset, meta.byteLength);
  if (
    view.getUint32(metaLayout.magic, true) !== lmdbMagic ||
    view.getUint32(metaLayout.version, true) !== lmdbVersion
  ) {
    throw corruptionError(directory, `cannot be opened: no LMDB meta page at offset ${offset}`);
  }
  return view.getUint32(metaLayout.pageSize, true);
}

export function corruptionError(directory: string, what: string, cause?: unknown): DiskError {
  const message = `the database ${directory}/${dataFile} ${what}; ${replaceMemberRemedy}`;
  return new DiskError('EOTHER', directory, message, { cause });
}
