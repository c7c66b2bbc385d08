import type { LeaseId } from '../../../src/etcd/client/client.ts';
import { prefixEnd } from '../../../src/etcd/client/client.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { byteBounds, bytesRangeSchema } from '../../cluster/input/ranges.ts';
import { durationMillis, durationSchema, objectSchema, type Schema } from '../../cluster/input/schema.ts';
import type { KvOperation, KvStep } from '../../cluster/kv-history.ts';
import { deleteSpan, pickSpan, readSpan, writeSpan } from './kv-spans.ts';
import { LeaseHolder } from './leases.ts';
import { watchRepeatedly } from './watch-loop.ts';
import {
  actorsNamed,
  clientSchema,
  Session,
  type ClientKind,
  type Workload,
  type WorkloadContext,
} from './workload.ts';

export type { StoreConnection } from './workload.ts';

/** Default weights of the operations. All but the first four are disabled by default. */
const mixDefault = {
  get: 5,
  put: 3,
  cas: 1,
  delete: 1,
  /** Transactions over two keys, with reads and writes on both branches. */
  txn: 0,
  /** Ranges over all keys, with limits and counts. */
  range: 0,
  /** Serializable reads. */
  stale: 0,
  /** Reads at past revisions. */
  past: 0,
  /** Puts with a lease that is left to expire, which deletes its keys. */
  lease: 0,
  /** Ranges over some adjacent keys, at the current or a past revision. */
  scan: 0,
  /** Transactions over some adjacent keys. */
  batch: 0,
  /** Deletions of some adjacent keys. */
  'delete-range': 0,
} as const;

type Kind = keyof typeof mixDefault;
type Mix = Readonly<Record<Kind, number>>;

/** Key-value clients. Each has one outstanding call, and they share few keys so that they contend. */
export interface KvWorkload {
  readonly clients: number;
  readonly keys: number;
  /** Number of hosts that watch all of the workload's keys. Defaults to 0. */
  readonly watchers?: number;
  /** Weights of the operations. */
  readonly mix?: Partial<Mix>;
  /** Mean time between a return and the next call. Defaults to 20ms. */
  readonly pause?: string;
  /** The size of one in a hundred values of `put`, so that log segments and backend pages fill up. */
  readonly 'large-values'?: string;
  readonly client?: ClientKind;
}

export const kvPrefix = '/kv/';
const all = { key: kvPrefix, rangeEnd: prefixEnd(kvPrefix) };
const pauseMillisDefault = 20;
const leaseSeconds = 2;
const largeValueChance = 0.01;
/** Maximum age, in revisions, of a read at a past revision. */
const pastRevisionsMax = 50;

const count: Schema = { type: 'integer', minimum: 0 };

export const kvWorkload: Workload = {
  name: 'kv',
  schema: objectSchema(
    {
      clients: { type: 'integer', minimum: 1, maximum: 100 },
      keys: { type: 'integer', minimum: 1 },
      watchers: count,
      mix: objectSchema(Object.fromEntries(Object.keys(mixDefault).map((kind) => [kind, count]))),
      pause: durationSchema,
      'large-values': bytesRangeSchema,
      client: clientSchema,
    },
    ['clients', 'keys'],
  ),
  check: (value) => {
    const { mix } = value as KvWorkload;
    if (mix === undefined || Object.values(mixOf(mix)).some((share) => share > 0)) return undefined;
    return {
      at: ['mix'],
      problem: ' enables no operation; give at least one of get, put, cas, delete a positive weight',
    };
  },
  actors: (value) => {
    const workload = value as KvWorkload;
    return [
      ...actorsNamed('client', workload.clients, (platform, context) =>
        runClient(platform, workload, context),
      ),
      ...actorsNamed('watcher', workload.watchers ?? 0, (platform, context) =>
        watchRepeatedly(platform, context, workload.client ?? 'link', () => ({
          range: all,
          progressNotify: true,
        })),
      ),
    ];
  },
};

function mixOf(mix: Partial<Mix> = {}): Mix {
  return { ...mixDefault, ...mix };
}

/** The state that a client has observed. */
interface ClientState {
  readonly values: Map<string, string | undefined>;
  newestRevision: number;
  lease: LeaseId | undefined;
  /** All keys of the workload, once an operation has needed them. */
  sortedKeys?: readonly string[];
}

async function runClient(platform: Platform, workload: KvWorkload, context: WorkloadContext): Promise<void> {
  const { clock, random } = platform;
  const session = new Session(platform, context, workload.client);
  const leases = new LeaseHolder(session, context);
  const state: ClientState = { values: new Map(), newestRevision: 0, lease: undefined };
  const mix = Object.entries(mixOf(workload.mix)) as [Kind, number][];
  const pauseMillis = workload.pause === undefined ? pauseMillisDefault : durationMillis(workload.pause);
  while (!context.stopped()) {
    await clock.sleep(random.float() * 2 * pauseMillis);
    if ((await session.open()) === undefined) continue;
    const key = `${kvPrefix}${random.integer(workload.keys)}`;
    const kind = pickWeighted(mix, platform);
    if (kind === 'lease') {
      state.lease ??= await leases.grant(leaseSeconds);
      if (state.lease === undefined) continue;
    }
    const operation = operationOf(kind, key, workload.keys, platform, state, session);
    const outcome = await session.perform(withLargeValue(operation, workload['large-values'], platform));
    if (outcome === undefined) continue;
    if ('revision' in outcome) state.newestRevision = Math.max(state.newestRevision, outcome.revision);
    if (outcome.type === 'got' && kind === 'get') state.values.set(key, outcome.value);
    // The lease has expired, so grant a new one next time.
    if (kind === 'lease' && outcome.type === 'refused') state.lease = undefined;
  }
}

function withLargeValue(operation: KvOperation, size: string | undefined, { random }: Platform): KvOperation {
  if (size === undefined || operation.type !== 'put' || random.float() >= largeValueChance) return operation;
  const [min, max] = byteBounds(size);
  return { ...operation, value: operation.value.padEnd(min + random.float() * (max - min), '.') };
}

function pickWeighted(kinds: readonly (readonly [Kind, share: number])[], { random }: Platform): Kind {
  let left = random.integer(kinds.reduce((sum, [, share]) => sum + share, 0));
  for (const [kind, share] of kinds) if ((left -= share) < 0) return kind;
  return 'get';
}

function operationOf(
  kind: Kind,
  key: string,
  keys: number,
  { random }: Platform,
  state: ClientState,
  session: Session,
): KvOperation {
  const pastRevision = (): number => Math.max(1, state.newestRevision - random.integer(pastRevisionsMax));
  const span = (): readonly string[] => {
    state.sortedKeys ??= Array.from({ length: keys }, (_, i) => `${kvPrefix}${i}`).toSorted();
    return pickSpan(state.sortedKeys, random);
  };
  switch (kind) {
    case 'get':
      return { type: 'get', key };
    case 'put':
      return { type: 'put', key, value: session.newValue() };
    case 'cas':
      return { type: 'cas', key, from: state.values.get(key), to: session.newValue() };
    case 'delete':
      return { type: 'delete', key };
    case 'lease':
      return {
        type: 'put',
        key,
        value: session.newValue(),
        ...(state.lease === undefined ? {} : { lease: state.lease }),
      };
    case 'txn':
      return transaction(key, `${kvPrefix}${random.integer(keys)}`, state, session);
    case 'range':
      return rangeOf(random.integer(4));
    case 'stale':
      return random.integer(2) === 0
        ? { type: 'get', key, serializable: true }
        : { ...rangeOf(0), serializable: true };
    case 'past':
      return { type: 'get', key, revision: pastRevision() };
    case 'scan':
      return readSpan(span(), pastRevision(), random);
    case 'batch':
      return writeSpan(span(), session.newValue(), random);
    case 'delete-range':
      return deleteSpan(span());
  }
}

/**
 * Returns a range over all keys: unlimited for 0, count-only for 1, and otherwise limited to `limit - 1`
 * pairs.
 */
function rangeOf(limit: number): KvOperation & { readonly type: 'range' } {
  if (limit === 0) return { type: 'range', ...all };
  return limit === 1
    ? { type: 'range', ...all, countOnly: true }
    : { type: 'range', ...all, limit: limit - 1 };
}

/**
 * Returns a transaction that writes both keys if `key` has its last seen value, and otherwise deletes `key`
 * and reads the other. If the two keys are equal, it writes only once.
 */
function transaction(key: string, other: string, state: ClientState, session: Session): KvOperation {
  const value = session.newValue();
  const second: readonly KvStep[] = other === key ? [] : [{ type: 'put', key: other, value: `${value}'` }];
  return {
    type: 'txn',
    compare: [{ key, value: state.values.get(key) }],
    success: [{ type: 'get', key: other }, { type: 'put', key, value }, ...second],
    failure: [
      { type: 'delete', key },
      { type: 'get', key: other },
    ],
  };
}
