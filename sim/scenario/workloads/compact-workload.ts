import type { Platform } from '../../../src/platform/platform.ts';
import { durationMillis, durationSchema, objectSchema } from '../../cluster/input/schema.ts';
import { callMember } from './grpc-call.ts';
import { DefragmentRequest } from '../../../src/etcd/proto/rpc.ts';
import { Session, type Workload, type WorkloadContext } from './workload.ts';

/** Periodically compacts all but the newest revisions, and optionally defragments a member. */
export interface CompactWorkload {
  readonly every: string;
  /** Maximum number of revisions to retain. Defaults to 20. */
  readonly keep?: number;
  /** Defragments a member after each compaction. Members must serve gRPC. */
  readonly defragment?: boolean;
}

const keepDefault = 20;

export const compactWorkload: Workload = {
  name: 'compact',
  schema: objectSchema(
    {
      every: durationSchema,
      keep: { type: 'integer', minimum: 0 },
      defragment: { type: 'boolean' },
    },
    ['every'],
  ),
  actors: (value) => [
    { name: 'compactor', run: (platform, context) => compact(platform, context, value as CompactWorkload) },
  ],
};

async function compact(
  platform: Platform,
  context: WorkloadContext,
  { every, keep = keepDefault, defragment = false }: CompactWorkload,
): Promise<void> {
  const { clock, random } = platform;
  const session = new Session(platform, context);
  const everyMillis = durationMillis(every);
  let compacted = 0;
  for (let round = 0; !context.stopped(); round++) {
    await clock.sleep(everyMillis * (0.5 + random.float()));
    const status = await session.request((etcd) => etcd.status());
    if (status === undefined) continue;
    const revision = status.revision - random.integer(keep + 1);
    if (revision > compacted) {
      const done = await session.request((etcd) => etcd.compact(revision));
      if (done !== undefined) compacted = revision;
    }
    const address = context.grpcAddresses[round % Math.max(1, context.grpcAddresses.length)];
    if (defragment && address !== undefined) {
      await callMember(platform, address, 'Maintenance/Defragment', DefragmentRequest.encode({}));
    }
    session.disconnect();
  }
}
