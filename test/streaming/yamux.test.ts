import { describe, expect, it } from 'vitest';

import type { ByteStream, StreamEvents } from '../../src/platform/streams.ts';
import { Yamux } from '../../src/streaming/yamux.ts';
import { ManualClock } from '../apiserver/test-platform.ts';

const windowBytes = 1_048_576;
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytesOf = (content: string): Uint8Array => new TextEncoder().encode(content);
const nextTick = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Both ends of a connection that delivers in pieces of `pieceBytes`, and can be stalled or cut. */
class Wire {
  readonly clock = new ManualClock();
  readonly ends: StreamEvents[] = [];
  readonly sent: string[] = [];
  isCut = false;
  #isHeld = false;
  #held: (() => void)[] = [];

  constructor(
    pieceBytes: number,
    opened: (stream: ByteStream) => StreamEvents,
    closed: (name: string) => void = () => {},
  ) {
    this.client = new Yamux(this.#end(1, pieceBytes), 'client', this.clock, {
      opened: () => {
        throw new Error('unexpected stream opened by the server');
      },
      closed: () => closed('client'),
    });
    this.server = new Yamux(this.#end(0, pieceBytes), 'server', this.clock, {
      opened,
      closed: () => closed('server'),
    });
    this.ends.push(this.client, this.server);
  }

  readonly client: Yamux;
  readonly server: Yamux;

  hold(): void {
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
    const held = this.#held;
    this.#held = [];
    for (const deliver of held) deliver();
    for (const end of this.ends) end.drained();
  }

  #end(other: 0 | 1, pieceBytes: number): ByteStream {
    let isClosed = false;
    const close = (): void => {
      if (isClosed) return;
      isClosed = true;
      queueMicrotask(() => {
        for (const end of this.ends.splice(0)) end.closed();
      });
    };
    return {
      remoteHost: 'there',
      isWrittenOut: false,
      write: (bytes) => {
        if (this.isCut) return true;
        const deliver = (): void => {
          for (let at = 0; at < bytes.length; at += pieceBytes)
            this.ends[other]?.data(bytes.subarray(at, at + pieceBytes));
        };
        if (this.#isHeld) this.#held.push(deliver);
        else deliver();
        return !this.#isHeld;
      },
      end: close,
      pause: () => {},
      resume: () => {},
      destroy: close,
    };
  }
}

function listener(log: string[], name: string): StreamEvents {
  return {
    data: (bytes) => void log.push(`${name} ${text(bytes)}`),
    drained: () => void log.push(`${name} drained`),
    ended: () => void log.push(`${name} ended`),
    closed: (error) => void log.push(`${name} closed${error === undefined ? '' : `: ${error}`}`),
  };
}

describe('yamux', () => {
  it.each([1, 7, 65_536])(
    'carries streams in both directions when frames arrive in pieces of %i bytes',
    async (pieceBytes) => {
      const log: string[] = [];
      const wire = new Wire(pieceBytes, (stream) => ({
        ...listener(log, 'server'),
        ended: () => {
          stream.write(bytesOf('bye'));
          stream.end();
        },
      }));
      const streams = ['first', 'second'].map((name) => wire.client.open(listener(log, name)));
      for (const stream of streams) stream.write(bytesOf('x'));
      for (const stream of streams) {
        stream.end();
        await nextTick();
      }
      expect(log.filter((line) => line.startsWith('server'))).toEqual([
        'server x',
        'server x',
        'server closed',
        'server closed',
      ]);
      for (const name of ['first', 'second']) {
        const own = log.filter((line) => line.startsWith(name)).map((line) => line.slice(name.length + 1));
        expect([own.slice(0, -2).join(''), ...own.slice(-2)]).toEqual(['bye', 'ended', 'closed']);
      }
    },
  );

  it('respects a slow reader’s window without blocking other streams', async () => {
    const got = new Map<number, number>();
    const streams: ByteStream[] = [];
    const wire = new Wire(65_536, (stream) => {
      const i = streams.push(stream) - 1;
      if (i === 0) stream.pause();
      return { ...listener([], ''), data: ({ length }) => void got.set(i, (got.get(i) ?? 0) + length) };
    });
    const log: string[] = [];
    const slow = wire.client.open(listener(log, 'slow'));
    const quick = wire.client.open(listener(log, 'quick'));
    expect(slow.write(new Uint8Array(3 * windowBytes))).toBe(false);
    expect(quick.write(new Uint8Array(3 * windowBytes))).toBe(true);
    expect([got.get(0), got.get(1)]).toEqual([undefined, 3 * windowBytes]);
    streams[0]!.resume();
    await nextTick();
    expect(got.get(0)).toBe(3 * windowBytes);
    expect(log).toEqual(['slow drained']);
  });

  it('waits while the connection is full, then shares it fairly', () => {
    const order: string[] = [];
    const wire = new Wire(65_536, () => {
      const name = String.fromCodePoint(97 + order.length);
      order.push(name);
      return { ...listener([], ''), data: () => void order.push(name) };
    });
    const [a, b] = [wire.client.open(listener([], '')), wire.client.open(listener([], ''))];
    order.length = 0;
    wire.hold();
    a.write(new Uint8Array(98_304));
    expect(b.write(new Uint8Array(98_304))).toBe(false);
    wire.release();
    expect(order).toEqual(['a', 'a', 'b', 'a', 'b', 'b']);
  });

  it('closes the connection and its streams when the peer stops responding', async () => {
    const log: string[] = [];
    const wire = new Wire(
      65_536,
      () => listener(log, 'server'),
      (name) => void log.push(`${name} is closed`),
    );
    const stream = wire.client.open(listener(log, 'client'));
    await wire.clock.advance(60_000);
    expect(log).toEqual([]);
    wire.isCut = true;
    await wire.clock.advance(30_000);
    expect(log.filter((line) => line.endsWith('is closed')).toSorted()).toEqual([
      'client is closed',
      'server is closed',
    ]);
    expect(log.filter((line) => line.startsWith('client closed'))).toHaveLength(1);
    expect(stream.write(bytesOf('late'))).toBe(true);
    expect(() => wire.client.open(listener(log, 'late'))).toThrow(/is closed/);
  });

  it('notifies the peer of a reset, and tolerates data that is still in flight', async () => {
    const log: string[] = [];
    let remote: ByteStream | undefined;
    const wire = new Wire(5, (stream) => {
      remote = stream;
      return listener(log, 'server');
    });
    const stream = wire.client.open(listener(log, 'client'));
    stream.write(bytesOf('a'));
    remote!.destroy();
    stream.write(bytesOf('b'));
    await nextTick();
    expect(log).toEqual(['server a', 'client closed: stream reset by the peer', 'server closed']);
    wire.client.open(listener(log, 'next')).write(bytesOf('c'));
    expect(log.at(-1)).toBe('server c');
  });
});
