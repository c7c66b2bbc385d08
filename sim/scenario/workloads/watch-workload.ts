import { prefixEnd } from '../../../src/etcd/client/client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { kvPrefix } from './kv-workload.ts';
import { watchRepeatedly, type WatchPlan } from './watch-loop.ts';
import { actorsNamed, clientSchema, type ClientKind, type Workload } from './workload.ts';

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
    },
    ['watchers'],
  ),
  actors: (value) => {
    const { watchers, keys = keysDefault, client = 'link' } = value as WatchWorkload;
    return actorsNamed('observer', watchers, (platform, context) =>
      watchRepeatedly(platform, context, client, () => randomPlan(platform, keys)),
    );
  },
};

function randomPlan({ random }: Platform, keys: number): WatchPlan {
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
