import { must } from '../../../src/base/assert.ts';
import { concatBytes, decodeUtf8 } from '../../../src/base/bytes.ts';
import { EtcdDatabase } from '../../../src/etcd/migration/database-reader.ts';
import { SnapshotRequest, SnapshotResponse } from '../../../src/etcd/proto/rpc.ts';
import { hashBytes } from '../../../src/etcd/storage/snapshot-file.ts';
import { loadEntries } from '../../../src/etcd/storage/snapshot-parser.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import { Store } from '../../../src/mvcc/store.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import { readStream } from './grpc-call.ts';
import type { Workload, WorkloadContext } from './workload.ts';

/**
 * Takes a snapshot from each member in turn while other clients write, and opens it as a store. Members must
 * serve gRPC.
 */
export interface SnapshotWorkload {
  readonly every: string;
}

export const snapshotWorkload: Workload = {
  name: 'snapshot',
  schema: objectSchema({ every: durationSchema }, ['every']),
  actors: (value) => [
    {
      name: 'archivist',
      run: (platform, context) => takeSnapshots(platform, context, value as SnapshotWorkload),
    },
  ],
};

async function takeSnapshots(
  platform: Platform,
  { bus, grpcAddresses, stopped }: WorkloadContext,
  { every }: SnapshotWorkload,
): Promise<void> {
  const { clock, random, hostname } = platform;
  const everyMillis = durationMillis(every);
  for (let round = 0; !stopped(); round++) {
    await clock.sleep(everyMillis * (0.5 + random.float()));
    const address = must(
      grpcAddresses[round % grpcAddresses.length],
      'the snapshot workload requires members that serve gRPC',
    );
    const blobs = await readStream(platform, address, 'Maintenance/Snapshot', SnapshotRequest.encode({}));
    if (blobs === undefined) continue;
    const file = concatBytes(blobs.map((bytes) => SnapshotResponse.decode(bytes).blob));
    bus.emit({ type: 'snapshot-taken', client: hostname, ...contentsOf(file.subarray(0, -hashBytes)) });
  }
}

function contentsOf(file: Uint8Array): {
  readonly revision: number;
  readonly pairs: Map<string, { readonly value: string; readonly modRevision: number }>;
} {
  const backend = new MemoryBackend();
  const read = (offset: number, length: number): Uint8Array => file.subarray(offset, offset + length);
  loadEntries([...new EtcdDatabase({ size: file.length, read }).entries()], backend);
  const store = new Store(backend);
  const all = store.range({ key: '\0', rangeEnd: '\0' });
  const { kvs } = must(all.ok ? all.value : undefined, 'failed to read the newest revision of a snapshot');
  const pairs = kvs.map(
    ({ key, value, modRevision }) => [key, { value: decodeUtf8(value), modRevision }] as const,
  );
  return { revision: store.revision, pairs: new Map(pairs) };
}
