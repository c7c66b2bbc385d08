import { afterEach, expect, it } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { decodeWatchRequest, type WatchCall } from '../../../src/etcd/wire/requests.ts';
import { GrpcServer } from '../../../src/grpc/server.ts';
import type { ServerCall } from '../../../src/grpc/service.ts';
import { eventually, WatchLog } from './etcd-client.compliance.ts';
import { osPlatform } from '../etcd-member.ts';

/** These tests use a scripted server to produce responses that real servers send only rarely. */

const platform = osPlatform();
const closing: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0).toReversed()) await close();
});

type Response = Parameters<typeof pb.WatchResponse.encode>[0];

/** A request as the client sends it. The client's watch IDs are small numbers. */
type SentRequest<T> = WatchCall & {
  readonly type: T;
  readonly watchId: T extends 'progress' ? never : number;
};

/** A Watch service that sends the responses that the test specifies. */
class ScriptedServer {
  readonly requests: WatchCall[] = [];
  #call: ServerCall | undefined;
  streams = 0;

  static async start(): Promise<{ scripted: ScriptedServer; etcd: GrpcEtcdClient }> {
    const scripted = new ScriptedServer();
    const server = new GrpcServer(platform, {
      methods: new Map([
        [
          '/etcdserverpb.Watch/Watch',
          {
            open: (call) => {
              scripted.#call = call;
              scripted.streams++;
              return {
                message: (bytes) => void scripted.requests.push(decodeWatchRequest(bytes)!),
                halfClosed: () => {},
                cancelled: () => {},
                drained: () => {},
              };
            },
          },
        ],
      ]),
    });
    const http = async () => ({ status: 404, headers: {}, body: new Uint8Array(0) });
    const listener = await platform.network.http.serve({ host: '127.0.0.1', port: 0 }, http, {
      tls: 'none',
      http2: server.accept,
    });
    const etcd = new GrpcEtcdClient(platform, { endpoints: [listener.address] });
    closing.push(
      () => listener.close(),
      () => server.close(),
      () => etcd.close(),
    );
    return { scripted, etcd };
  }

  /** Waits for the next request of a type, and removes it from the list. */
  async next<T extends WatchCall['type']>(type: T): Promise<SentRequest<T>> {
    await eventually(`a request: ${type}`, () => this.requests.some((each) => each.type === type));
    const at = this.requests.findIndex((each) => each.type === type);
    return this.requests.splice(at, 1)[0] as SentRequest<T>;
  }

  respond(revision: number, response: Partial<Response>): void {
    const header = { clusterId: 1n, memberId: 2n, revision, raftTerm: 3 };
    this.#call!.send(pb.WatchResponse.encode({ header, ...response }));
  }

  /** Sends a message with an invalid length. */
  sendMalformed(): void {
    this.#call!.send(Uint8Array.of(0x0a, 0xff, 0xff));
  }

  /** Ends the stream as a stopping member does. */
  break(): void {
    this.requests.length = 0;
    this.#call!.end({ code: 14, message: 'etcdserver: server stopped' });
  }
}

const events = (...all: readonly (readonly [key: string, revision: number])[]): Pick<Response, 'events'> => ({
  events: all.map(([key, modRevision]) => ({
    type: 0,
    prevKv: undefined,
    kv: {
      key: encodeUtf8(key),
      value: new Uint8Array(0),
      modRevision,
      createRevision: modRevision,
      version: 1,
      lease: 0n,
    },
  })),
});
const delivered = (log: WatchLog): string[] => log.events.map(({ kv }) => `${kv.key}@${kv.modRevision}`);
const quiet = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 50));

it('reassembles fragments into whole revisions, and restarts an interrupted revision', async () => {
  const { scripted, etcd } = await ScriptedServer.start();
  const log = WatchLog.start(etcd, { key: 'a', rangeEnd: 'z', startRevision: 5 });
  const { watchId, fragment, startRevision } = await scripted.next('create');
  expect([fragment, startRevision]).toEqual([true, 5]);
  scripted.respond(9, { watchId, created: true });
  scripted.respond(9, { watchId, fragment: true, ...events(['a', 5], ['b', 6]) });
  await eventually('the first revision', () => log.events.length === 1);
  scripted.respond(9, { watchId, fragment: true, ...events(['c', 6]) });
  scripted.respond(9, { watchId, ...events(['d', 6], ['e', 7]) });
  await eventually('the remaining revisions', () => log.events.length === 5);
  expect(log.batches).toEqual([[5], [6, 6, 6, 7]]);
  scripted.respond(9, { watchId, fragment: true, ...events(['f', 8]) });
  await quiet();
  scripted.break();

  const again = await scripted.next('create');
  expect(again.startRevision).toBe(8);
  scripted.respond(8, { watchId: again.watchId, created: true });
  scripted.respond(8, { watchId: again.watchId, ...events(['f', 8], ['g', 8]) });
  await eventually('the whole revision', () => log.events.length === 7);
  expect(delivered(log).slice(5)).toEqual(['f@8', 'g@8']);
  expect(log.calls.filter((call) => call !== 'events')).toEqual(['created']);
});

it('ignores old events and progress from a lagging member', async () => {
  const { scripted, etcd } = await ScriptedServer.start();
  const log = WatchLog.start(etcd, { key: 'a', rangeEnd: 'z' });
  const first = await scripted.next('create');
  scripted.respond(5, { watchId: first.watchId, created: true });
  scripted.respond(7, { watchId: first.watchId, ...events(['a', 6], ['b', 7]) });
  await eventually('both', () => log.events.length === 2);
  scripted.break();

  const { watchId, startRevision } = await scripted.next('create');
  expect(startRevision).toBe(8);
  log.watch.requestProgress();
  scripted.respond(3, { watchId, created: true });
  await scripted.next('progress');
  // etcd#20221.
  scripted.respond(3, { watchId: -1 });
  scripted.respond(6, { watchId });
  scripted.respond(6, { watchId, ...events(['a', 6]) });
  scripted.respond(8, { watchId, ...events(['b', 7], ['c', 8]) });
  await eventually('the new event', () => log.events.length === 3);
  expect(delivered(log)).toEqual(['a@6', 'b@7', 'c@8']);
  expect(log.progress).toEqual([]);
  // No progress was delivered, so the client repeats its request.
  await scripted.next('progress');
  scripted.respond(9, { watchId: -1 });
  await eventually('progress', () => log.progress.length === 1);
  expect(log.progress).toEqual([9]);
});

it('does not give a watch the progress that was requested before its creation', async () => {
  const { scripted, etcd } = await ScriptedServer.start();
  const older = WatchLog.start(etcd, { key: 'a' });
  const a = await scripted.next('create');
  scripted.respond(10, { watchId: a.watchId, created: true });
  await eventually('the older watch is created', () => older.created !== undefined);
  older.watch.requestProgress();
  await scripted.next('progress');
  const younger = WatchLog.start(etcd, { key: 'b', startRevision: 5 });
  younger.watch.requestProgress();
  const b = await scripted.next('create');
  await scripted.next('progress');
  // The creation response overtakes the progress response, which does not cover the younger, unsynced watch.
  scripted.respond(10, { watchId: b.watchId, created: true });
  scripted.respond(10, { watchId: -1 });
  await eventually('progress of the older watch', () => older.progress.length === 1);
  await quiet();
  expect(younger.progress).toEqual([]);
  scripted.respond(10, { watchId: b.watchId, ...events(['b', 9]) });
  scripted.respond(10, { watchId: -1 });
  await eventually('progress of the younger watch', () => younger.progress.length === 1);
  expect(younger.calls).toEqual(['created', 'events', 'progress']);
});

it('cancels a compacted watch, because etcd otherwise sends no progress on the stream', async () => {
  const { scripted, etcd } = await ScriptedServer.start();
  const log = WatchLog.start(etcd, { key: 'a', startRevision: 2 });
  const other = WatchLog.start(etcd, { key: 'b' });
  const { watchId } = await scripted.next('create');
  scripted.respond(9, { watchId, created: true });
  scripted.respond(0, { watchId, canceled: true, compactRevision: 7 });
  expect((await scripted.next('cancel')).watchId).toBe(watchId);
  expect(log.closed).toEqual({
    compactRevision: 7,
    reason: 'etcdserver: mvcc: required revision has been compacted',
  });
  scripted.respond(9, { watchId, canceled: true });
  other.watch.cancel();
  await quiet();
  expect(log.calls).toEqual(['created', 'closed']);
  expect(other.calls).toEqual([]);
});

it('matches a rejection to its watch, with or without a watch ID', async () => {
  const { scripted, etcd } = await ScriptedServer.start();
  const logs = ['a', 'b', 'c', 'd'].map((key) => WatchLog.start(etcd, { key }));
  const ids: number[] = [];
  for (const _ of logs) ids.push((await scripted.next('create')).watchId);
  const rejection = { created: true, canceled: true };
  scripted.respond(1, { watchId: ids[0]!, created: true });
  scripted.respond(1, { watchId: -1, ...rejection, cancelReason: 'no b' });
  scripted.respond(1, { watchId: ids[3]!, ...rejection, cancelReason: 'no d' });
  scripted.respond(1, { watchId: ids[2]!, created: true });
  await eventually('watch c is created', () => logs[2]?.created !== undefined);
  expect(logs.map(({ closed, created }) => closed?.reason ?? created)).toEqual([1, 'no b', 1, 'no d']);
  expect(scripted.streams).toBe(1);
});

it('reopens the stream after a malformed response, and resumes its watches', async () => {
  const { scripted, etcd } = await ScriptedServer.start();
  const log = WatchLog.start(etcd, { key: 'a' });
  const { watchId } = await scripted.next('create');
  scripted.respond(4, { watchId, created: true });
  scripted.respond(5, { watchId, cancelReason: 'x', ...events(['a', 5]) });
  await eventually('the first event', () => log.events.length === 1);
  scripted.requests.length = 0;
  scripted.sendMalformed();
  const again = await scripted.next('create');
  expect(again.startRevision).toBe(6);
  expect(scripted.streams).toBe(2);
});
