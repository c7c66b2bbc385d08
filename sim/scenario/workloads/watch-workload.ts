import { prefixEnd, withOverrides } from '../../../src/etcd/client/client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { kvPrefix } from './kv-workload.ts';
import { watchRepeatedly, type WatchPlan } from './watch-loop.ts';
import {
  actorsNamed,
  clientSchema,
  type ClientKind,
  grpcTimeouts,
  type Workload,
  type WorkloadContext,
} from './workload.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';

/**
 * Watchers of the `kv` workload's keys. Each watch has random options: its range (one key, all keys, or from
 * a key onwards), start revision, `prevKv`, filters, progress requests and pauses. After a random time, the
 * watcher cancels it and continues at another member.
 */
export interface WatchWorkload {
  readonly watchers: number;
  /** Number of keys in the `kv` workload. Defaults to 3. */
  readonly keys?: number;
  readonly client?: ClientKind;
  /** Runs this many watches of each watcher on one gRPC stream, which fails over between the members. */
  readonly multiplex?: number;
  /** Whether each watch must catch up with its member before it is cancelled. */
  readonly drain?: boolean;
  /** Whether some watches start at a revision that the store has not reached. */
  readonly future?: boolean;
}

const keysDefault = 3;
const backRevisionsMax = 30;
const watchMillisMax = 4000;
const pauseMillisMax = 1500;
const progressIntervalMillis = 300;

export const watchWorkload: Workload = {
  name: 'watch',
  schema: objectSchema(
    {
      watchers: { type: 'integer', minimum: 1, maximum: 100 },
      keys: { type: 'integer', minimum: 1 },
      client: clientSchema,
      drain: { type: 'boolean' },
      future: { type: 'boolean' },
      multiplex: { type: 'integer', minimum: 1, maximum: 100 },
    },
    ['watchers'],
  ),
  check: (value) => {
    const { multiplex, drain, client } = value as WatchWorkload;
    if (drain === true && client === 'grpc')
      return { at: ['drain'], problem: ' requires a link; remove `client: grpc`' };
    return multiplex === undefined || client === 'grpc'
      ? undefined
      : { at: ['multiplex'], problem: ' requires gRPC; add `client: grpc`' };
  },
  actors: (value) => {
    const {
      watchers,
      keys = keysDefault,
      client = 'link',
      multiplex,
      drain = false,
      future = false,
    } = value as WatchWorkload;
    return actorsNamed('observer', watchers, (platform, context) =>
      multiplex === undefined
        ? watchRepeatedly(platform, context, client, () => ({ ...randomPlan(platform, keys, future), drain }))
        : watchOnOneStream(platform, context, multiplex, () => randomPlan(platform, keys, future)),
    );
  },
};

async function watchOnOneStream(
  platform: Platform,
  context: WorkloadContext,
  length: number,
  planOf: () => WatchPlan,
): Promise<void> {
  const etcd = new GrpcEtcdClient(platform, { endpoints: context.grpcAddresses, ...grpcTimeouts });
  // It has no `close`, so that the end of one watch leaves the others running.
  const connection = { ...withOverrides(etcd, {}), closed: new Promise<string>(() => {}) };
  const shared = { ...context, connect: () => Promise.resolve(connection) };
  await Promise.all(
    Array.from({ length }, (_, i) =>
      watchRepeatedly({ ...platform, hostname: `${platform.hostname}/${i}` }, shared, 'grpc', planOf),
    ),
  );
}

function randomPlan({ random }: Platform, keys: number, future: boolean): WatchPlan {
  const chance = (): boolean => random.integer(3) === 0;
  const key = `${kvPrefix}${random.integer(keys)}`;
  const range =
    random.integer(2) === 0
      ? { key: kvPrefix, rangeEnd: prefixEnd(kvPrefix) }
      : chance()
        ? { key, rangeEnd: '\0' }
        : { key };
  return {
    range,
    endAfterMillis: 50 + random.float() * watchMillisMax,
    ...(chance() ? { back: random.integer(backRevisionsMax) } : {}),
    ...(future && chance() ? { back: -(2 ** random.integer(9)) } : {}),
    ...(random.integer(2) === 0 ? { prevKv: true } : {}),
    ...(chance() ? { filters: [random.integer(2) === 0 ? 'no-put' : 'no-delete'] as const } : {}),
    ...(chance() ? { progressNotify: true } : {}),
    ...(chance() ? { progressIntervalMillis } : {}),
    ...(chance() ? { pause: randomPause(random) } : {}),
  };
}

/** Samples a pause. A third start immediately, before the watch has caught up. */
function randomPause(random: Platform['random']): NonNullable<WatchPlan['pause']> {
  const afterMillis = random.integer(3) === 0 ? 0 : random.float() * watchMillisMax;
  return { afterMillis, forMillis: random.float() * pauseMillisMax };
}
