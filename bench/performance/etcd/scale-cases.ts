import { setTimeout as sleep } from 'node:timers/promises';

import { median } from '../../scheduling/statistics/summary.ts';
import { mebibyte, settleMillis, type BenchCase, type CaseContext, type Figures } from './cases.ts';
import { Connection, type Method } from './connection.ts';
import { keyOf, value } from './put-load.ts';
import {
  compact,
  compactRequest,
  deletePrefixRequest,
  deleteRange,
  emptyRequest,
  hashKv,
  leaseGrant,
  leaseGrantRequest,
  leaseLeases,
  put,
  putRequest,
  putsRequest,
  range,
  rangeFigures,
  rangeRequest,
  revisionOf,
  snapshot,
  txn,
  watchPrefixRequest,
  type RangeOptions,
} from './requests.ts';
import { StallProbe } from './stall-probe.ts';
import { Store } from './store.ts';
import { Watchers } from './watchers.ts';

/** The cases with many keys or many watchers. Each starts its own store. */

const prefix = '/k/';
const smallValue = value.subarray(0, 100);
/** As many puts as fit one frame, which is also close to etcd's limit of 128 operations. */
const putsPerTxn = 125;
const txnsInFlight = 4;
const grantsInFlight = 256;

/** Starts a store with `keys` keys of 100 B. Returns it with the time that the writes took. */
async function loadedStore(
  { contestant, workspace }: CaseContext,
  keys: number,
): Promise<{ readonly store: Store; readonly loadMillis: number }> {
  const store = await Store.start(contestant, workspace);
  const connection = await Connection.open(await store.leaderPort());
  const startedAt = performance.now();
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) {
      const from = next;
      next = Math.min(keys, from + putsPerTxn);
      const batch = Array.from({ length: next - from }, (_, i) => keyOf(prefix, from + i));
      await connection.unary(txn, putsRequest(batch, smallValue));
    }
  };
  await Promise.all(Array.from({ length: txnsInFlight }, write));
  connection.close();
  return { store, loadMillis: performance.now() - startedAt };
}

async function checkRange(
  connection: Connection,
  options: RangeOptions,
  kvs: number,
  count: number,
): Promise<void> {
  const found = rangeFigures(
    await connection.unary(range, rangeRequest(prefix, { prefix: true, ...options })),
  );
  if (found.kvs !== kvs || found.count !== count)
    throw new Error(`range: got ${found.kvs} keys and count ${found.count}, expected ${kvs} and ${count}`);
}

/** Loads `keys` keys, and measures the memory and three restarts. */
async function measureSize(context: CaseContext, keys: number): Promise<Figures> {
  const loaded = await loadedStore(context, keys);
  let { store } = loaded;
  await sleep(settleMillis);
  const afterLoad = store.residentBytes();
  const restarts: number[] = [];
  while (restarts.length < 3) {
    store = await store.restart();
    restarts.push(store.startMillis);
  }
  await sleep(settleMillis);
  const afterRestart = store.residentBytes();
  const connection = await Connection.open(await store.leaderPort());
  await checkRange(connection, { countOnly: true }, 0, keys);
  connection.close();
  await store.remove();
  return {
    'million-load': loaded.loadMillis,
    'million-memory': afterLoad.total / mebibyte,
    'million-memory-anonymous': afterLoad.anonymous / mebibyte,
    'million-memory-restarted': afterRestart.total / mebibyte,
    'million-restart': median(restarts),
  };
}

const million: BenchCase = {
  name: 'million',
  fixture: 'none',
  once: true,
  rows: [
    { id: 'million-memory', title: 'resident memory after loading KEYS keys of 100 B', unit: 'MiB' },
    { id: 'million-memory-anonymous', title: '  without mapped files', unit: 'MiB' },
    { id: 'million-memory-restarted', title: '  after a restart', unit: 'MiB' },
    { id: 'million-restart', title: 'process start to ready, KEYS keys', unit: 'ms' },
    { id: 'million-load', title: 'loading KEYS keys in transactions of 125', unit: 'ms' },
  ],
  measure: (context) => measureSize(context, context.keys),
};

const growthRows = {
  load: 'growth from KEYS keys to ten times as many: time to load',
  restart: '  time to restart',
  memory: '  resident memory',
  'memory-restarted': '  resident memory after a restart',
};

const growth: BenchCase = {
  name: 'growth',
  fixture: 'none',
  once: true,
  onRequest: true,
  withoutEtcd: true,
  rows: Object.entries(growthRows).map(([id, title]) => ({ id: `growth-${id}`, title, unit: 'times' })),
  async measure(context) {
    const small = await measureSize(context, context.keys);
    const large = await measureSize(context, 10 * context.keys);
    return Object.fromEntries(
      Object.keys(growthRows).map((id) => [
        `growth-${id}`,
        large[`million-${id}`]! / small[`million-${id}`]!,
      ]),
    );
  },
};

/** Makes a streaming call, and returns the number of bytes in its responses. */
function streamedBytes(connection: Connection, method: Method): Promise<number> {
  return new Promise((resolve, reject) => {
    let bytes = 0;
    connection.call(method, emptyRequest, {
      onMessage: (_, start, end) => void (bytes += end - start),
      onEnd: (status, message) =>
        status === 0
          ? resolve(bytes)
          : reject(new Error(`${method.path}: grpc-status ${status}: ${message}`)),
    });
  });
}

interface StallContext {
  readonly connection: Connection;
  readonly watchers: Watchers;
  readonly keys: number;
}

/** The operations of the stall case, in order. Each checks its result. */
const stallSteps: readonly (readonly [
  id: string,
  title: string,
  run: (context: StallContext) => Promise<unknown>,
])[] = [
  ['range', 'range of all keys', ({ connection, keys }) => checkRange(connection, {}, keys, keys)],
  ['keys', 'keys only', ({ connection, keys }) => checkRange(connection, { keysOnly: true }, keys, keys)],
  [
    'sort',
    'sorted by revision',
    ({ connection, keys }) => checkRange(connection, { newestFirst: true }, keys, keys),
  ],
  ['hash', 'HashKV', ({ connection }) => connection.unary(hashKv, emptyRequest)],
  [
    'snapshot',
    'snapshot',
    async ({ connection, keys }) => {
      const bytes = await streamedBytes(connection, snapshot);
      if (bytes < keys * smallValue.length) throw new Error(`the snapshot has only ${bytes} bytes`);
    },
  ],
  [
    'catch-up',
    'a watcher from the first revision',
    ({ watchers, keys }) => {
      watchers.add(watchPrefixRequest(prefix, 1));
      return watchers.until(keys);
    },
  ],
  [
    'delete',
    'delete of all keys, sent to that watcher',
    async ({ connection, watchers, keys }) => {
      await connection.unary(deleteRange, deletePrefixRequest(prefix));
      await watchers.until(2 * keys);
    },
  ],
  [
    'compaction',
    'physical compaction',
    async ({ connection }) => {
      const revision = revisionOf(await connection.unary(put, putRequest('last', smallValue)));
      await connection.unary(compact, compactRequest(revision));
      await checkRange(connection, {}, 0, 0);
    },
  ],
  [
    'watchers',
    'a watcher for every 20 keys, created at once',
    ({ watchers, keys }) => {
      for (let i = 0; i < keys / 20; i++) watchers.add(watchPrefixRequest(`${keyOf(prefix, i)}/`));
      return watchers.until(2 * keys);
    },
  ],
  [
    'leases',
    'a lease for every 10 keys, granted and listed',
    async ({ connection, keys }) => {
      const count = Math.ceil(keys / 10);
      let started = 0;
      const grant = async (): Promise<void> => {
        while (started++ < count) await connection.unary(leaseGrant, leaseGrantRequest(3600));
      };
      await Promise.all(Array.from({ length: grantsInFlight }, grant));
      const { length } = await connection.unary(leaseLeases, emptyRequest);
      // Each lease takes at least four bytes.
      if (length < 4 * count) throw new Error(`the list of ${count} leases has only ${length} bytes`);
    },
  ],
];

const stall: BenchCase = {
  name: 'stall',
  fixture: 'none',
  once: true,
  rows: [
    { id: 'stall', title: 'longest wait for a health check (event-loop stall), KEYS keys', unit: 'ms' },
    ...stallSteps.map(([id, title]) => ({ id: `stall-${id}`, title: `  ${title}`, unit: 'ms' })),
  ],
  async measure(context) {
    const { store } = await loadedStore(context, context.keys);
    const port = await store.leaderPort();
    const connection = await Connection.open(port);
    const probe = await StallProbe.start(port);
    const stepContext = { connection, watchers: new Watchers(connection), keys: context.keys };
    const figures: Record<string, number> = {};
    for (const [id, , run] of stallSteps) {
      await run(stepContext);
      figures[`stall-${id}`] = await probe.takeMillis();
    }
    await probe.stop();
    connection.close();
    await store.remove();
    return { stall: Math.max(...Object.values(figures)), ...figures };
  },
};

const watchers: BenchCase = {
  name: 'watchers',
  fixture: 'none',
  once: true,
  rows: [
    { id: 'watchers', title: 'CPU per put with 50,000 watchers of distinct prefixes, 1 client', unit: 'µs' },
    { id: 'watchers-added', title: '  with a new watcher before each put', unit: 'µs' },
  ],
  async measure({ contestant, workspace, quick }) {
    const [count, puts] = quick ? [5_000, 500] : [50_000, 5_000];
    const store = await Store.start(contestant, workspace);
    const connection = await Connection.open(await store.leaderPort());
    const all = new Watchers(connection);
    // 7919 is prime, so this adds each prefix once, out of order.
    for (let i = 0; i < count; i++) all.add(watchPrefixRequest(`${keyOf(prefix, (i * 7919) % count)}/`));
    await all.until(0);
    let done = 0;
    const cpuPerPut = async (addsWatchers: boolean): Promise<number> => {
      const before = store.cpuMillis();
      for (let i = 0; i < puts; i++) {
        if (addsWatchers) {
          all.add(watchPrefixRequest(`${keyOf('/new/', i)}/`));
          await all.until(done);
        }
        await connection.unary(put, putRequest(`${keyOf(prefix, done++ % count)}/a`, smallValue));
      }
      await all.until(done);
      return ((store.cpuMillis() - before) * 1000) / puts;
    };
    // The first round is the warm-up.
    await cpuPerPut(false);
    const figures = { watchers: await cpuPerPut(false), 'watchers-added': await cpuPerPut(true) };
    connection.close();
    await store.remove();
    return figures;
  },
};

export const scaleCases: readonly BenchCase[] = [watchers, million, stall, growth];
