/** Verifies and reads snapshot files, in chunks. */

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';

import { readAllBytes } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { etcdMigrationRemedy, isEtcdDatabase } from '../../etcd/storage/foreign-data.ts';
import { hashBytes, magic } from '../../etcd/storage/snapshot-file.ts';
import {
  compareRecords,
  SnapshotFileError,
  SnapshotParser,
  type SnapshotEntry,
  type SnapshotRecord,
} from '../../etcd/storage/snapshot-parser.ts';
import { messageOf } from '../../platform/os/system-errors.ts';
import { decodeTrailer, type Trailer } from './sealed-keys.ts';

const chunkBytes = 256 * 1024;
/** Enough of a file's start to recognize its format. */
const headBytes = 32;

/** A snapshot file whose hash and structure are valid. */
export interface VerifiedSnapshot {
  readonly path: string;
  /** The size of the file. */
  readonly bytes: number;
  /** The length and the SHA-256 of the part before the trailer. */
  readonly bodyBytes: number;
  readonly bodyDigest: string;
  /** Undefined if the snapshot has no keys. */
  readonly trailer: Trailer | undefined;
}

export interface VerifyOptions {
  /** The name of the file in errors. Defaults to its path. */
  readonly label?: string;
  readonly skipHash?: boolean;
  /** Called for each entry. */
  readonly visit?: (entry: SnapshotEntry) => void;
}

/** Reads a whole snapshot file and verifies its hash and structure. @throws UserError */
export async function verifySnapshot(path: string, options: VerifyOptions = {}): Promise<VerifiedSnapshot> {
  const { label = path, skipHash = false, visit = () => {} } = options;
  const bytes = await sizeOf(path);
  const head = Buffer.from(await readAllBytes(chunksOf(path, 0, Math.min(bytes, headBytes)), headBytes));
  // Check this before the hash: a database copied from etcd's data directory has no hash, but is not corrupt.
  if (isEtcdDatabase(head)) {
    throw new UserError(
      `cannot use ${label}: it is a snapshot or database file of etcd. ${etcdMigrationRemedy}`,
    );
  }
  // The content is padded to a multiple of 512 bytes, so the size shows whether the file has a hash.
  const contentBytes = skipHash && bytes % 512 !== hashBytes ? bytes : Math.max(0, bytes - hashBytes);
  if (!skipHash && !(await hasValidHash(path, contentBytes))) {
    throw new UserError(
      head.subarray(0, magic.length).equals(magic)
        ? `${label} is corrupt or truncated (SHA-256 mismatch): use another snapshot, or save it again`
        : `${label} is corrupt or truncated at its start, or is not a drydock snapshot: specify an uncompressed file that \`drydock snapshot save\` wrote`,
    );
  }
  return await withLabel(label, async () => {
    const parser = new SnapshotParser();
    for await (const chunk of chunksOf(path, 0, contentBytes))
      for (const entry of parser.push(chunk)) visit(entry);
    const trailer = decodeTrailer(parser.finish());
    const { bodyBytes } = parser;
    return { path, bytes, bodyBytes, bodyDigest: (await digestOf(path, bodyBytes)).toString('hex'), trailer };
  });
}

/** Reports whether a snapshot file still matches its hash. A file that cannot be read does not. */
export async function isIntact(path: string): Promise<boolean> {
  try {
    return await hasValidHash(path, Math.max(0, (await sizeOf(path)) - hashBytes));
  } catch (error) {
    if (error instanceof UserError) return false;
    throw error;
  }
}

/**
 * Returns the entries of a snapshot in batches, merged with the records from its encrypted part.
 *
 * @throws UserError if the file has changed since it was verified
 */
export async function* readEntries(
  { path, bodyBytes, bodyDigest }: VerifiedSnapshot,
  sealedRecords: readonly SnapshotRecord[] = [],
): AsyncGenerator<readonly SnapshotEntry[]> {
  const parser = new SnapshotParser();
  const hash = createHash('sha256');
  const waiting = sealedRecords.toSorted(compareRecords).toReversed();
  for await (const chunk of chunksOf(path, 0, bodyBytes)) {
    hash.update(chunk);
    const batch: SnapshotEntry[] = [];
    for (const entry of await withLabel(path, async () => parser.push(chunk))) {
      if ('main' in entry) {
        while (waiting.length > 0 && compareRecords(waiting.at(-1)!, entry) < 0) batch.push(waiting.pop()!);
      }
      batch.push(entry);
    }
    yield batch;
  }
  if (hash.digest('hex') !== bodyDigest) throw new UserError(`${path} changed while it was read: try again`);
  yield waiting.toReversed();
}

/** Runs `action`, and turns its SnapshotFileError into a UserError that names the file. */
export async function withLabel<T>(label: string, action: () => Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (!(error instanceof SnapshotFileError)) throw error;
    throw new UserError(`${label}: ${error.message}`, { cause: error });
  }
}

async function hasValidHash(path: string, contentBytes: number): Promise<boolean> {
  const stored = await readAllBytes(chunksOf(path, contentBytes, contentBytes + hashBytes), hashBytes);
  return (await digestOf(path, contentBytes)).equals(stored);
}

async function digestOf(path: string, length: number): Promise<Buffer> {
  const hash = createHash('sha256');
  for await (const chunk of chunksOf(path, 0, length)) hash.update(chunk);
  return hash.digest();
}

async function sizeOf(path: string): Promise<number> {
  const found = await stat(path).catch((error: unknown) => {
    throw readError(path, error);
  });
  if (!found.isFile()) throw new UserError(`failed to read ${path}: it is not a regular file`);
  return found.size;
}

async function* chunksOf(path: string, start: number, end: number): AsyncGenerator<Uint8Array> {
  if (start >= end) return;
  try {
    yield* createReadStream(path, { start, end: end - 1, highWaterMark: chunkBytes });
  } catch (error) {
    throw readError(path, error);
  }
}

function readError(path: string, error: unknown): UserError {
  return new UserError(`failed to read ${path}: ${messageOf(error)}`, { cause: error });
}
