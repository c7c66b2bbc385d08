import { describe, expect, it } from 'vitest';

import { concatBytes } from '../../src/base/bytes.ts';
import { errorCode, frameType, setting, windowBytesMax } from '../../src/grpc/frame.ts';
import { GrpcServer } from '../../src/grpc/server.ts';
import type { GrpcMethod, ServerCall } from '../../src/grpc/service.ts';
import { stalledMillis, UnreadResponses } from '../../src/grpc/unread-responses.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { data, describeFrames, frame, headers, hello, message, Recorder, settings, uint32 } from './wire.ts';

const mebibyte = 1024 * 1024;
const bytesMax = 4 * mebibyte;

/** A server with a manual clock, whose method `Read` responds with `respond()`, and `Keep` not at all. */
function serve(respond: () => Uint8Array) {
  let now = 0;
  const timers = new Set<{ at: number; fire: () => void }>();
  const clock = {
    monotonicMillis: () => now,
    setTimer(millis: number, fire: () => void) {
      const timer = { at: now + millis, fire };
      timers.add(timer);
      return { cancel: () => timers.delete(timer) };
    },
  };
  const platform = { ...createOsPlatform({ hostname: 'test' }), clock, logger: { warn: () => {} } };
  const unread = new UnreadResponses(platform, bytesMax);
  const kept: ServerCall[] = [];
  const methods = new Map<string, GrpcMethod>([
    ['/t.T/Keep', { handle: (_, call) => void kept.push(call) }],
    [
      '/t.T/Many',
      {
        handle(_, call) {
          for (let i = 0; i < 10_000; i++) call.send(respond());
        },
      },
    ],
    ['/t.T/Read', { handle: (_, call) => call.whenSendable!(() => call.reply(respond())) }],
  ]);
  const server = new GrpcServer(platform, { methods, unread });
  const tick = (millis: number): void => {
    now += millis;
    for (const timer of Array.from(timers)) if (timer.at <= now && timers.delete(timer)) timer.fire();
  };
  return {
    unread,
    kept,
    tick,
    wait(millis: number, each = (): void => {}): void {
      for (let i = 0; i < millis; i += 250) {
        each();
        tick(250);
      }
    },
    /** Connects a client whose streams start with the given flow-control window. */
    connect(window = 0) {
      const wire = new Recorder();
      const receiver = server.accept(wire);
      const send = (...parts: Uint8Array[]): void => receiver.data(concatBytes(parts));
      const allow = (id: number, bytes: number): void =>
        send(frame(frameType.windowUpdate, 0, id, uint32(bytes)));
      send(hello, settings([setting.initialWindowSize, window]));
      allow(0, 2 ** 30);
      return {
        wire,
        allow,
        send,
        close: () => receiver.closed(),
        read: (id = 1) => send(headers(id, '/t.T/Read'), data(id, message(''))),
        resets: () => {
          receiver.data(new Uint8Array(0));
          return describeFrames(wire.frames().filter(({ type }) => type === frameType.rstStream));
        },
      };
    },
  };
}

describe('responses that clients do not read', () => {
  it('are dropped, the largest first, until they fit the limit', () => {
    const sizes = [0.1, 3, 2, 1];
    const server = serve(() => new Uint8Array(sizes.shift()! * mebibyte));
    const clients = sizes.map(() => server.connect());
    for (const client of clients) client.read();
    server.wait(stalledMillis - 250);
    expect(server.unread.bytes).toBeGreaterThan(bytesMax);
    server.wait(250);
    expect(server.unread.bytes).toBeLessThan(bytesMax);
    expect(clients.map((client) => client.resets())).toEqual([
      [],
      [`1 reset ${errorCode.enhanceYourCalm}`],
      [],
      [],
    ]);
    for (const client of clients) client.close();
    expect(server.unread.bytes).toBe(0);
  });

  it('count once if they are shared', () => {
    const shared = new Uint8Array(mebibyte);
    const server = serve(() => shared);
    const client = server.connect();
    for (let id = 1; id < 200; id += 2) client.read(id);
    server.wait(2 * stalledMillis);
    expect(Math.round(server.unread.bytes / mebibyte)).toBe(1);
    expect(client.resets()).toEqual([]);
  });

  it('delay further reads of their own connection only', () => {
    let built = 0;
    const server = serve(() => (built++, new Uint8Array(mebibyte)));
    const slow = server.connect();
    for (let id = 1; id < 16; id += 2) slow.read(id);
    expect(built).toBe(4);
    server.connect(windowBytesMax).read();
    expect(built).toBe(5);
    for (let id = 1; id < 16; id += 2) slow.allow(id, 2 * mebibyte);
    server.wait(1000);
    expect([built, server.unread.bytes, slow.resets()]).toEqual([9, 0, []]);
  });
});

it('a call is congested while its own connection has unread responses and the total exceeds the limit', () => {
  const server = serve(() => new Uint8Array(2 * bytesMax));
  const [slow, other] = [server.connect(), server.connect()];
  for (const client of [slow, other]) client.send(headers(1, '/t.T/Keep'), data(1, message('')));
  const congested = () => server.kept.map((call) => call.isCongested);
  slow.read(3);
  expect(congested()).toEqual([true, false]);
  slow.allow(3, 3 * bytesMax);
  server.wait(1000);
  expect(congested()).toEqual([false, false]);
});

it('a client that reads slowly receives a response above the limit', () => {
  const server = serve(() => new Uint8Array(2 * bytesMax));
  const client = server.connect();
  client.read();
  server.wait(3 * stalledMillis, () => client.allow(1, 8192));
  expect(client.resets()).toEqual([]);
  expect(server.unread.bytes).toBeGreaterThan(bytesMax);
});

it('a large response to a fast client is written in several iterations of the event loop', () => {
  const server = serve(() => new Uint8Array(10 * mebibyte));
  const client = server.connect(windowBytesMax);
  client.read();
  const written = [client.wire.bytes];
  for (let i = 0; i < 2; i++) {
    server.tick(0);
    written.push(client.wire.bytes);
  }
  expect(written.map((bytes) => Math.floor(bytes / mebibyte))).toEqual([4, 8, 10]);
});

it('a long queue of tiny messages is written in several iterations of the event loop', () => {
  const server = serve(() => new Uint8Array(0));
  const client = server.connect();
  client.send(headers(1, '/t.T/Many'), data(1, message('')));
  const before = client.wire.bytes;
  // Each message takes a frame header and a prefix.
  const written = (): number => Math.round((client.wire.bytes - before) / 14_000);
  client.allow(1, mebibyte);
  const thousands = [written()];
  for (let i = 0; i < 2; i++) {
    server.tick(0);
    thousands.push(written());
  }
  expect(thousands).toEqual([4, 8, 10]);
});

it('a burst of requests is read in several iterations of the event loop', () => {
  const server = serve(() => new Uint8Array(0));
  const client = server.connect(windowBytesMax);
  const paused = [];
  for (let id = 1; id < 18; id += 2) {
    client.send(headers(id, '/t.T/Read'), data(id, message(new Uint8Array(16_000))));
    paused.push(client.wire.paused);
  }
  expect(paused.indexOf(true)).toBe(8);
  server.tick(0);
  expect(client.wire.paused).toBe(false);
});

it('a large unread response shortens the queues of other streams, but leaves room for small messages', () => {
  const server = serve(() => new Uint8Array(bytesMax / 2));
  expect(server.unread.queueBytesMax).toBe(mebibyte);
  server.connect().read();
  expect(server.unread.queueBytesMax).toBe(65_536);
});
