/** Verifies and reads snapshot files, in chunks. A file has drydock's own format, or is a database of etcd. */

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';

import { readAllBytes } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import { isBoltFile } from '../../etcd/bbolt/layout.ts';
import type { EtcdDatabase } from '../../etcd/migration/database-reader.ts';
import { hashBytes, headBytes, readMagic } from '../../etcd/storage/snapshot-file.ts';
import {
  checkSnapshotVersion,
  compareRecords,
  SnapshotFileError,
  SnapshotParser,
  type SnapshotEntry,
  type SnapshotRecord,
} from '../../etcd/storage/snapshot-parser.ts';
import { messageOf } from '../../platform/os/system-errors.ts';
import { changedError, openDatabase, withDatabase, type OpenedDatabase } from './etcd-database.ts';
import { decodeTrailer, type Trailer } from './sealed-keys.ts';

const chunkBytes = 256 * 1024;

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
  /** Set if the file is a database of etcd. */
  readonly etcd?: Pick<EtcdDatabase, 'consistentIndex' | 'members' | 'missingLeases'> & {
    readonly hasHash: boolean;
  };
}

export interface VerifyOptions {
  /** The name of the file in errors. Defaults to its path. */
  readonly label?: string;
  readonly skipHash?: boolean;
  /** Accepts a database of etcd that has no hash. */
  readonly isHashOptional?: boolean;
  /** Called for each entry. */
  readonly visit?: (entry: SnapshotEntry) => void;
}

/** Reads a whole snapshot file and verifies its hash and structure. @throws UserError */
export async function verifySnapshot(path: string, options: VerifyOptions = {}): Promise<VerifiedSnapshot> {
  const { label = path, skipHash = false, visit = () => {} } = options;
  const bytes = await sizeOf(path);
  const head = Buffer.from(await readAllBytes(chunksOf(path, 0, Math.min(bytes, headBytes)), headBytes));
  const isEtcd = isBoltFile(head);
  const magic = readMagic(head);
  // Check this first, because a newer release may also store its hash differently.
  if (magic !== undefined) await withLabel(label, async () => checkSnapshotVersion(magic.version));
  // The content is padded to a multiple of 512 bytes, so the size shows whether the file has a hash.
  const hasHash = bytes % 512 === hashBytes || (!isEtcd && !skipHash && bytes >= hashBytes);
  const contentBytes = hasHash ? bytes - hashBytes : bytes;
  const digest = await digestOf(path, contentBytes);
  const needsHash = !skipHash && !(isEtcd && bytes % 512 === 0 && options.isHashOptional === true);
  if (needsHash && !(hasHash && digest.equals(await storedHash(path, contentBytes)))) {
    if (isEtcd && bytes % 512 === 0) {
      throw new UserError(
        `${label} has no SHA-256 at its end, so it is truncated or a copy of etcd's member/snap/db: use another snapshot, or restore such a copy with \`drydock etcd snapshot restore --skip-hash-check\``,
      );
    }
    throw new UserError(
      isEtcd || magic !== undefined
        ? `${label} is corrupt or truncated (SHA-256 mismatch): use another snapshot, or save it again`
        : `${label} is corrupt or truncated at its start, or is not a drydock snapshot: specify an uncompressed file that \`drydock snapshot save\` or \`etcdctl snapshot save\` wrote`,
    );
  }
  if (isEtcd) {
    const etcd = await withLabel(label, async () =>
      withDatabase(path, contentBytes, (database) => {
        for (const entry of database.entries()) visit(entry);
        const { consistentIndex, members, missingLeases } = database;
        return { consistentIndex, members, missingLeases, hasHash };
      }),
    );
    return {
      path,
      bytes,
      bodyBytes: contentBytes,
      bodyDigest: digest.toString('hex'),
      trailer: undefined,
      etcd,
    };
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
    const contentBytes = Math.max(0, (await sizeOf(path)) - hashBytes);
    return (await digestOf(path, contentBytes)).equals(await storedHash(path, contentBytes));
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
  { path, bodyBytes, bodyDigest, etcd }: VerifiedSnapshot,
  sealedRecords: readonly SnapshotRecord[] = [],
): AsyncGenerator<readonly SnapshotEntry[]> {
  if (etcd !== undefined) {
    yield* readDatabaseEntries(path, bodyBytes);
    if ((await digestOf(path, bodyBytes)).toString('hex') !== bodyDigest) throw changedError(path);
    return;
  }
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
  if (hash.digest('hex') !== bodyDigest) throw changedError(path);
  yield waiting.toReversed();
}

function* readDatabaseEntries(path: string, size: number): Generator<readonly SnapshotEntry[]> {
  let opened: OpenedDatabase | undefined;
  try {
    opened = openDatabase(path, size);
    let batch: SnapshotEntry[] = [];
    let bytes = 0;
    for (const entry of opened.database.entries()) {
      batch.push(entry);
      bytes += entry.content.length;
      if (bytes < chunkBytes) continue;
      yield batch;
      [batch, bytes] = [[], 0];
    }
    yield batch;
  } catch (error) {
    // The file was valid when it was verified.
    throw error instanceof SnapshotFileError ? changedError(path) : error;
  } finally {
    opened?.close();
  }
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

function storedHash(path: string, contentBytes: number): Promise<Uint8Array> {
  return readAllBytes(chunksOf(path, contentBytes, contentBytes + hashBytes), hashBytes);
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
