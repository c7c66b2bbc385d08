/** Summarizes a snapshot file as `etcdutl snapshot status` of etcd 3.6 does. */

import { must } from '../../base/assert.ts';
import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import type { EtcdDatabase } from '../../etcd/migration/database-reader.ts';
import { decodeRevisionKey } from '../../etcd/migration/schema.ts';
import { decodeKey, isTombstone } from '../../mvcc/key-value-codec.ts';
import { withDatabase } from './etcd-database.ts';
import { readEntries, verifySnapshot, withLabel, type VerifiedSnapshot } from './snapshot-reader.ts';

/** The names and the order of the fields are those of etcdutl's JSON output. */
export interface SnapshotStatus {
  /** The CRC-32C of the contents. */
  readonly hash: number;
  /** The revision of the newest record. */
  readonly revision: number;
  /** The number of keys that exist at that revision. */
  readonly totalKey: number;
  readonly totalSize: number;
  /** The storage version of etcd 3.6 or later. Empty for other files. */
  readonly version: string;
}

/** Verifies a snapshot, including its hash if it has one, and returns its status. @throws UserError */
export async function readSnapshotStatus(path: string): Promise<SnapshotStatus> {
  const snapshot = await verifySnapshot(path, { isHashOptional: true });
  if (snapshot.etcd === undefined) return await ownStatus(snapshot);
  return await withLabel(path, async () => withDatabase(path, snapshot.bodyBytes, databaseStatus));
}

function databaseStatus({ file, storageVersion }: EtcdDatabase): SnapshotStatus {
  const keys = new Set<string>();
  let hash = 0;
  let revision = 0;
  for (const bucket of file.buckets) {
    hash = crc32c(bucket.name, hash);
    const hasRecords = decodeUtf8(bucket.name) === 'key';
    for (const { key, value } of bucket.entries()) {
      hash = crc32c(value, crc32c(key, hash));
      if (!hasRecords) continue;
      revision = must(decodeRevisionKey(key)).main;
      // etcdutl counts the empty record of a revision bump as a key.
      if (value.length === 0) keys.add('');
      else trackKey(keys, value);
    }
  }
  return { hash, revision, totalKey: keys.size, totalSize: file.bytes, version: storageVersion };
}

async function ownStatus(snapshot: VerifiedSnapshot): Promise<SnapshotStatus> {
  const keys = new Set<string>();
  let hash = 0;
  let revision = 0;
  for await (const batch of readEntries(snapshot)) {
    for (const entry of batch) {
      hash = crc32c(entry.content, 'name' in entry ? crc32c(encodeUtf8(entry.name), hash) : hash);
      if ('name' in entry) continue;
      revision = entry.main;
      trackKey(keys, entry.content);
    }
  }
  return { hash, revision, totalKey: keys.size, totalSize: snapshot.bytes, version: '' };
}

function trackKey(keys: Set<string>, record: Uint8Array): void {
  if (isTombstone(record)) keys.delete(decodeKey(record));
  else keys.add(decodeKey(record));
}
