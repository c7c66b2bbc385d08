import { setTimeout as sleep } from 'node:timers/promises';

import { Connection, type Method } from './connection.ts';
import { h2load } from './h2load.ts';
import type { Workspace } from './processes.ts';
import { keyCount, keyOf, pacedPutLoad, putLoad, putRequests, value } from './put-load.ts';
import {
  compact,
  compactRequest,
  emptyRequest,
  put,
  putRequest,
  range,
  rangeFigures,
  rangeRequest,
  revisionOf,
  status,
} from './requests.ts';
import { Store, type Contestant } from './store.ts';
import { watchLoad } from './watch-load.ts';
import { quantile } from '../../scheduling/statistics/summary.ts';

/** One row of the results table. */
export interface Row {
  readonly id: string;
  readonly title: string;
  readonly unit: string;
}

/** Measured values by row ID. */
export type Figures = Readonly<Record<string, number>>;

export interface CaseContext {
  readonly contestant: Contestant;
  readonly workspace: Workspace;
  readonly h2loadProgram: string;
  /** Duration of each timed load. */
  readonly seconds: number;
  /** Whether to reduce the fixed-size workloads, as a smoke test. */
  readonly quick: boolean;
  /** The number of keys in a large store. It replaces KEYS in the titles of rows. */
  readonly keys: number;
  /** The results of etcd or the baseline in this round. Undefined while that store itself is measured. */
  readonly referenceFigures: Figures | undefined;
}

/** The store that a case uses: one or three preloaded members that persist across rounds, or none. */
export type Fixture = 'one' | 'three' | 'three-tls' | 'none';

export interface BenchCase {
  readonly name: string;
  readonly rows: readonly Row[];
  readonly fixture: Fixture;
  /** The number of rounds, for a slow or a noisy case. It replaces `--rounds`. */
  readonly rounds?: number;
  /** Whether the case runs only if `--only` names it. */
  readonly onRequest?: boolean;
  readonly measure: (context: CaseContext, store: Store | undefined) => Promise<Figures>;
}

/** Prefix of the preloaded keys. */
const listPrefix = 'list/';
const inFlight = 256;
const connections = 8;

/** Starts a store and preloads it with 10,000 keys of 256 bytes. */
export async function preloadedStore(
  contestant: Contestant,
  workspace: Workspace,
  fixture: Exclude<Fixture, 'none'>,
): Promise<Store> {
  const secure = fixture === 'three-tls';
  const store = await Store.start(contestant, workspace, fixture === 'one' ? 1 : 3, secure);
  const port = await store.leaderPort();
  await putLoad({
    port,
    secure,
    requests: putRequests(listPrefix),
    connections,
    inFlight: 32,
    count: keyCount,
  });
  return store;
}

function must(store: Store | undefined): Store {
  if (store === undefined) throw new Error('this case needs a store');
  return store;
}

/** Sends one unary request on a new connection. */
async function callOnce(port: number, method: Method, body: Buffer): Promise<Buffer> {
  const connection = await Connection.open(port);
  try {
    return await connection.unary(method, body);
  } finally {
    connection.close();
  }
}

/** Runs `work` and returns its result with the server's CPU time per operation, in microseconds. */
async function withCpu<T>(
  store: Store,
  operations: (result: T) => number,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly cpu: number }> {
  const before = store.cpuMillis();
  const result = await work();
  store.assertAlive();
  return { result, cpu: ((store.cpuMillis() - before) * 1000) / operations(result) };
}

interface ReadOptions {
  readonly name: string;
  readonly title: string;
  readonly body: Buffer;
  readonly connections: number;
  readonly inFlight: number;
  /** Expected number of keys and `count` in the response. */
  readonly kvs: number;
  readonly count: number;
}

/**
 * Returns a case that repeats one range request with h2load. It verifies one sample response, and checks that
 * all others have the same size.
 */
function readCase(options: ReadOptions): BenchCase {
  const { name, body } = options;
  return {
    name,
    fixture: 'one',
    rows: [
      { id: name, title: options.title, unit: 'req/s' },
      {
        id: `${name}-cpu`,
        title: '  server CPU per request',
        unit: 'µs',
      },
    ],
    async measure({ workspace, h2loadProgram, seconds }, fixture) {
      const store = must(fixture);
      const port = await store.leaderPort();
      const sample = await callOnce(port, range, body);
      const { kvs, count } = rangeFigures(sample);
      if (kvs !== options.kvs || count !== options.count) {
        throw new Error(
          `${name}: got ${kvs} keys and count ${count}, expected ${options.kvs} and ${options.count}`,
        );
      }
      const { result, cpu } = await withCpu(
        store,
        ({ done }) => done,
        () => h2load(workspace, { ...options, program: h2loadProgram, port, method: range, seconds }),
      );
      const whole = (sample.length + 5) * result.done;
      const cutOff = (sample.length + 5) * options.connections * options.inFlight;
      if (result.dataBytes < whole || result.dataBytes > whole + cutOff) {
        throw new Error(
          `${name}: received ${result.dataBytes} response bytes, expected ${whole}: some requests failed`,
        );
      }
      return { [name]: result.perSecond, [`${name}-cpu`]: cpu };
    },
  };
}

const firstKey = keyOf(listPrefix, 0);

const reads: readonly BenchCase[] = [
  readCase({
    name: 'range',
    title: 'range of one key, linearizable, 256 in flight over 8 connections',
    body: rangeRequest(firstKey),
    connections,
    inFlight: inFlight / connections,
    kvs: 1,
    count: 1,
  }),
  readCase({
    name: 'range-serializable',
    title: 'range of one key, serializable, 256 in flight over 8 connections',
    body: rangeRequest(firstKey, { serializable: true }),
    connections,
    inFlight: inFlight / connections,
    kvs: 1,
    count: 1,
  }),
  readCase({
    name: 'list',
    title: 'list of 10,000 keys of 256 B, 4 clients',
    body: rangeRequest(listPrefix, { prefix: true }),
    connections: 4,
    inFlight: 1,
    kvs: keyCount,
    count: keyCount,
  }),
  readCase({
    name: 'page',
    title: 'page of 500 out of 10,000 keys of 256 B, 16 clients',
    body: rangeRequest(listPrefix, { prefix: true, limit: 500 }),
    connections: 16,
    inFlight: 1,
    kvs: 500,
    count: keyCount,
  }),
];

const start: BenchCase = {
  name: 'start',
  fixture: 'none',
  // A new etcd waits for a random election timeout of 100 to 1,000 ms.
  rounds: 21,
  rows: [
    { id: 'start', title: 'process start to ready, empty', unit: 'ms' },
    { id: 'start-cpu', title: '  CPU time', unit: 'ms' },
  ],
  async measure({ contestant, workspace }) {
    const store = await Store.start(contestant, workspace);
    const cpu = store.cpuMillis();
    await store.remove();
    return { start: store.startMillis, 'start-cpu': cpu };
  },
};

const restart: BenchCase = {
  name: 'restart',
  fixture: 'none',
  rows: [{ id: 'restart', title: 'process start to ready, after 100,000 puts', unit: 'ms' }],
  async measure({ contestant, workspace, quick }) {
    const store = await preloadedStore(contestant, workspace, 'one');
    const port = await store.leaderPort();
    const count = quick ? 10_000 : 90_000;
    await putLoad({ port, requests: putRequests(listPrefix), connections, inFlight: 32, count });
    const restarted = await store.restart();
    const { kvs } = rangeFigures(
      await callOnce(await restarted.leaderPort(), range, rangeRequest(listPrefix, { prefix: true })),
    );
    await restarted.remove();
    if (kvs !== keyCount) throw new Error(`restart: found ${kvs} keys after a restart, expected ${keyCount}`);
    return { restart: restarted.startMillis };
  },
};

const putMany: BenchCase = {
  name: 'put',
  fixture: 'one',
  rows: [
    { id: 'put', title: 'put of 256 B to 10,000 keys, 256 in flight over 8 connections', unit: 'req/s' },
    { id: 'put-cpu', title: '  server CPU per put', unit: 'µs' },
  ],
  async measure({ seconds }, fixture) {
    const store = must(fixture);
    const port = await store.leaderPort();
    const requests = putRequests('put/');
    const { result, cpu } = await withCpu(
      store,
      ({ done }) => done,
      () => putLoad({ port, requests, connections, inFlight: inFlight / connections, seconds }),
    );
    return { put: result.done / result.seconds, 'put-cpu': cpu };
  },
};

const longSecondsMin = 10;

/** Repeats the put case in long rounds, which include the truncations of the log and full collections. */
const putLong: BenchCase = {
  name: 'put-long',
  fixture: 'one',
  rows: [
    { id: 'put-long', title: 'put of 256 B, 256 in flight, in rounds of at least 10 s', unit: 'req/s' },
    { id: 'put-long-cpu', title: '  server CPU per put', unit: 'µs' },
  ],
  async measure(context, fixture) {
    const seconds = context.quick ? context.seconds : Math.max(longSecondsMin, context.seconds);
    const figures = await putMany.measure({ ...context, seconds }, fixture);
    return { 'put-long': figures['put']!, 'put-long-cpu': figures['put-cpu']! };
  },
};

/** Repeats the put case with h2load, so that the result can be reproduced with a standard tool. */
const putOneKey: BenchCase = {
  name: 'put-h2load',
  fixture: 'one',
  rows: [
    { id: 'put-h2load', title: 'put of 256 B to one key, with h2load', unit: 'req/s' },
    { id: 'put-h2load-cpu', title: '  server CPU per put', unit: 'µs' },
  ],
  async measure({ workspace, h2loadProgram, seconds }, fixture) {
    const store = must(fixture);
    const port = await store.leaderPort();
    const { result, cpu } = await withCpu(
      store,
      ({ done }) => done,
      () => puts(workspace, { program: h2loadProgram, port, seconds, connections, inFlight: 32 }),
    );
    return { 'put-h2load': result.perSecond, 'put-h2load-cpu': cpu };
  },
};

const putOne: BenchCase = {
  name: 'put-one',
  fixture: 'one',
  rows: [
    { id: 'put-one', title: 'put of 256 B, 1 client: p50 latency', unit: 'ms' },
    { id: 'put-one-p99', title: '  p99 latency', unit: 'ms' },
  ],
  async measure({ workspace, h2loadProgram, seconds }, fixture) {
    const port = await must(fixture).leaderPort();
    const { latencies } = await puts(workspace, {
      program: h2loadProgram,
      port,
      seconds,
      connections: 1,
      inFlight: 1,
      latencies: true,
    });
    return { 'put-one': quantile(latencies, 0.5), 'put-one-p99': quantile(latencies, 0.99) };
  },
};

/**
 * Sends puts with h2load. It ignores grpc-status, so the revision is used to verify that every put succeeded.
 */
async function puts(
  workspace: Workspace,
  options: Omit<Parameters<typeof h2load>[1], 'method' | 'body'>,
): ReturnType<typeof h2load> {
  const revision = async (): Promise<number> =>
    revisionOf(await callOnce(options.port, status, emptyRequest));
  const before = await revision();
  const figures = await h2load(workspace, { ...options, method: put, body: putRequest('put/one', value) });
  const applied = (await revision()) - before;
  const cutOff = options.connections * options.inFlight;
  if (applied < figures.done || applied > figures.done + cutOff) {
    throw new Error(`${applied} puts were applied, but ${figures.done} were acknowledged`);
  }
  return figures;
}

const watches: BenchCase = {
  name: 'watch',
  fixture: 'one',
  rows: [
    { id: 'watch', title: '100 watchers of one prefix on 10 streams, 256 puts in flight', unit: 'events/s' },
    { id: 'watch-cpu', title: '  server CPU per event', unit: 'µs' },
  ],
  async measure({ quick }, fixture) {
    const store = must(fixture);
    const port = await store.leaderPort();
    const { result, cpu } = await withCpu(
      store,
      ({ events }) => events,
      () =>
        watchLoad({
          port,
          prefix: 'watch/',
          streams: 10,
          watchersPerStream: 10,
          puts: quick ? 5_000 : 20_000,
          putsInFlight: inFlight,
        }),
    );
    return { watch: result.events / result.seconds, 'watch-cpu': cpu };
  },
};

interface ClusterOptions {
  readonly name: string;
  readonly title: string;
  readonly fixture: Fixture;
  readonly portOf: (store: Store) => Promise<number>;
}

/** Returns a case that measures the peak rate of puts, and then their latency at half of etcd's peak rate. */
function clusterCase({ name, title, fixture, portOf }: ClusterOptions): BenchCase {
  return {
    name,
    fixture,
    rows: [
      { id: name, title, unit: 'req/s' },
      { id: `${name}-cpu`, title: '  CPU of all members per put', unit: 'µs' },
      { id: `${name}-p50`, title: "  at half of the other store's rate: p50 latency", unit: 'ms' },
      { id: `${name}-p99`, title: '    p99 latency', unit: 'ms' },
      { id: `${name}-paced-cpu`, title: '    CPU of all members per put', unit: 'µs' },
    ],
    async measure({ seconds, referenceFigures }, members) {
      const store = must(members);
      const port = await portOf(store);
      const load = { port, secure: store.secure, requests: putRequests('put/'), connections, seconds };
      const peak = await withCpu(
        store,
        ({ done }) => done,
        () => putLoad({ ...load, inFlight: inFlight / connections }),
      );
      const rate = peak.result.done / peak.result.seconds;
      const paced = await withCpu(
        store,
        ({ length }) => length,
        () => pacedPutLoad({ ...load, perSecond: (referenceFigures?.[name] ?? rate) / 2 }),
      );
      return {
        [name]: rate,
        [`${name}-cpu`]: peak.cpu,
        [`${name}-p50`]: quantile(paced.result, 0.5),
        [`${name}-p99`]: quantile(paced.result, 0.99),
        [`${name}-paced-cpu`]: paced.cpu,
      };
    },
  };
}

const three = clusterCase({
  name: 'three',
  title: '3 members on this machine: put of 256 B to the leader, 256 in flight',
  fixture: 'three',
  portOf: (store) => store.leaderPort(),
});

const follower = clusterCase({
  name: 'follower',
  title: '3 members, TLS for clients and peers: put to a follower, 256 in flight',
  fixture: 'three-tls',
  portOf: (store) => store.followerPort(),
});

export const settleMillis = 3_000;
export const mebibyte = 1024 ** 2;

const memory: BenchCase = {
  name: 'memory',
  fixture: 'none',
  rounds: 1,
  rows: [
    { id: 'memory', title: 'resident memory 3 s after 500,000 puts of 256 B to 10,000 keys', unit: 'MiB' },
    { id: 'memory-anonymous', title: '  without mapped files', unit: 'MiB' },
    { id: 'memory-busy-anonymous', title: '  at the last put, without mapped files', unit: 'MiB' },
    { id: 'memory-compacted', title: '  after compaction', unit: 'MiB' },
    { id: 'memory-compacted-anonymous', title: '  after compaction, without mapped files', unit: 'MiB' },
  ],
  async measure({ contestant, workspace, quick }) {
    const store = await Store.start(contestant, workspace);
    const port = await store.leaderPort();
    const count = quick ? 50_000 : 500_000;
    await putLoad({
      port,
      requests: putRequests('put/'),
      connections,
      inFlight: inFlight / connections,
      count,
    });
    const busy = store.residentBytes();
    await sleep(settleMillis);
    const before = store.residentBytes();
    await callOnce(port, compact, compactRequest(count));
    await sleep(settleMillis);
    const after = store.residentBytes();
    store.assertAlive();
    await store.remove();
    return {
      memory: before.total / mebibyte,
      'memory-anonymous': before.anonymous / mebibyte,
      'memory-busy-anonymous': busy.anonymous / mebibyte,
      'memory-compacted': after.total / mebibyte,
      'memory-compacted-anonymous': after.anonymous / mebibyte,
    };
  },
};

/** The cases in execution order. Reads come first, while the history is still short. */
export const cases: readonly BenchCase[] = [
  start,
  restart,
  ...reads,
  putMany,
  putOneKey,
  putOne,
  watches,
  putLong,
  three,
  follower,
  memory,
];
