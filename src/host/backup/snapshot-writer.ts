/** Writes a snapshot file. It runs on the store's thread. */

import { createHash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';

import { bootstrapTokenNamespace, bootstrapTokenPrefix } from '../../api/tokens/bootstrap-token.ts';
import { paddingAfter, readSnapshotBody } from '../../etcd/storage/snapshot-file.ts';
import type { SnapshotRecord } from '../../etcd/storage/snapshot-parser.ts';
import type { BackendReader } from '../../mvcc/backend.ts';
import { decodeKey } from '../../mvcc/key-value-codec.ts';
import { diskError, systemCode } from '../../platform/os/system-errors.ts';
import { encodeTrailer, type Seal } from './sealed-keys.ts';

const blobBytes = 256 * 1024;
/** Join tokens unlock snapshots, so every revision of these keys belongs in the encrypted part. */
const tokenKeysPrefix = `/registry/secrets/${bootstrapTokenNamespace}/${bootstrapTokenPrefix}`;

/**
 * Writes the state of `view` to `path`, durably. Without `seal`, the file has no keys.
 *
 * @throws DiskError
 */
export async function writeSnapshot(
  path: string,
  view: BackendReader,
  clusterId: string,
  seal: Seal | undefined,
): Promise<void> {
  try {
    // Each write yields to the event loop, so heartbeats continue.
    await pipeline(blobsOf(view, clusterId, seal), createWriteStream(path, { mode: 0o600, flush: true }));
  } catch (error) {
    throw systemCode(error) === '' ? error : diskError(error, 'write', path);
  }
}

function* blobsOf(view: BackendReader, clusterId: string, seal: Seal | undefined): Generator<Uint8Array> {
  const hash = createHash('sha256');
  let length = 0;
  const counted = (blob: Uint8Array): Uint8Array => {
    hash.update(blob);
    length += blob.length;
    return blob;
  };
  const withheld = new Map<string, SnapshotRecord>();
  for (const blob of readSnapshotBody(seal === undefined ? view : withoutTokens(view, withheld), blobBytes))
    yield counted(blob);
  if (seal !== undefined) {
    const trailer = encodeTrailer(
      seal,
      { clusterId, records: [...withheld.values()] },
      hash.copy().digest('hex'),
    );
    yield counted(Buffer.concat([Buffer.of(0), trailer]));
  }
  yield counted(paddingAfter(length));
  yield hash.digest();
}

/** Returns a reader that adds the records of join tokens to `withheld` instead of visiting them. */
function withoutTokens(view: BackendReader, withheld: Map<string, SnapshotRecord>): BackendReader {
  return {
    get: (main, sub) => view.get(main, sub),
    value: (name) => view.value(name),
    values: (prefix) => view.values(prefix),
    scan(fromMain, endMain, visit, fromSub) {
      const visitOthers: typeof visit = (main, sub, record) => {
        if (!decodeKey(record).startsWith(tokenKeysPrefix)) return visit(main, sub, record);
        // Consecutive scans may overlap, so the records are keyed by revision.
        withheld.set(`${main} ${sub}`, { main, sub, content: new Uint8Array(record) });
        return true;
      };
      view.scan(fromMain, endMain, visitOthers, fromSub);
    },
  };
}
