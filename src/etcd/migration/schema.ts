/**
 * This directory converts between drydock's state and the files of etcd: its database, which is also its snapshot,
 * and its write-ahead log. This file has the layout of the database (etcd's server/storage/schema).
 */

import { putUint64 } from '../../base/bytes.ts';
import type { Change } from '../../mvcc/key-index.ts';
import { revisionMarks } from '../../mvcc/revision-marks.ts';
import { revisionMax } from '../../mvcc/types.ts';
import { viewOf } from '../bbolt/layout.ts';

/** etcd's buckets, in the order of their names. */
export const bucketNames = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'key',
  'lease',
  'members',
  'members_removed',
  'meta',
] as const;

export type BucketName = (typeof bucketNames)[number];

/** The keys of the compaction marks in the bucket `meta`. */
export const compactionKeys = [
  ['finishedCompactRev', revisionMarks.finished],
  ['scheduledCompactRev', revisionMarks.scheduled],
] as const;

const revisionKeyBytes = 17;
const separator = '_'.charCodeAt(0);
const tombstoneMark = 't'.charCodeAt(0);

/** A key of the bucket `key` is the main revision, `_` and the sub revision, followed by `t` for a delete. */
export function encodeRevisionKey(main: number, sub: number, tombstone: boolean): Uint8Array {
  const key = new Uint8Array(revisionKeyBytes + (tombstone ? 1 : 0));
  putUint64(key, 0, main);
  key[8] = separator;
  putUint64(key, 9, sub);
  if (tombstone) key[revisionKeyBytes] = tombstoneMark;
  return key;
}

/** Returns undefined if the key is malformed, or beyond the revisions that drydock can store. */
export function decodeRevisionKey(key: Uint8Array): (Change & { readonly tombstone: boolean }) | undefined {
  const tombstone = key.length === revisionKeyBytes + 1 && key[revisionKeyBytes] === tombstoneMark;
  if ((key.length !== revisionKeyBytes && !tombstone) || key[8] !== separator) return undefined;
  const main = uint64At(key, 0);
  const sub = uint64At(key, 9);
  return main <= revisionMax && sub < 2 ** 32 ? { main, sub, tombstone } : undefined;
}

export function encodeUint64(value: number | bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  viewOf(bytes).setBigUint64(0, BigInt.asUintN(64, BigInt(value)));
  return bytes;
}

/** Returns undefined unless `bytes` is a big-endian 64-bit integer below 2^53. */
export function decodeUint64(bytes: Uint8Array): number | undefined {
  const value = bytes.length === 8 ? uint64At(bytes, 0) : NaN;
  return Number.isSafeInteger(value) ? value : undefined;
}

function uint64At(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = at; i < at + 8; i++) value = value * 256 + bytes[i]!;
  return value;
}
