import { describe, expect, it, vi } from 'vitest';

import type { ByteStream, StreamEvents } from '../../src/platform/streams.ts';
import { SpdyConnection } from '../../src/streaming/spdy-connection.ts';
import { HeaderWriter } from '../../src/streaming/spdy-headers.ts';
import { WebSocket } from '../../src/streaming/web-socket.ts';
import { Yamux } from '../../src/streaming/yamux.ts';
import { ManualClock } from '../apiserver/test-platform.ts';

/** Returns a stream whose write buffer is always full. */
function slowStream() {
  return {
    remoteHost: 'there',
    isWrittenOut: false,
    write: () => false,
    end: vi.fn(),
    pause() {},
    resume() {},
    destroy: vi.fn(),
  };
}

const ignore = (): void => {};
const events = {
  opened: () => ({ data: ignore, ended: ignore, broken: ignore, drained: ignore, closed: ignore }),
  message: ignore,
  drained: ignore,
  closed: ignore,
};
const webSocket = (stream: ByteStream): StreamEvents => new WebSocket(stream, () => events);
const spdy = (stream: ByteStream): StreamEvents => new SpdyConnection(stream, 'server', events);
const yamux = (stream: ByteStream): StreamEvents => new Yamux(stream, 'server', new ManualClock(), events);
const yamuxStream = (flag: number): number[] => [0, 1, 0, flag, 0, 0, 0, 1, 0, 0, 0, 0];

describe.each([
  ['WebSocket pings', webSocket, [0x89, 0x80, 0, 0, 0, 0]],
  ['SPDY pings', spdy, [0x80, 3, 0, 6, 0, 0, 0, 4, 0, 0, 0, 1]],
  ['yamux pings', yamux, [0, 2, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0]],
  ['yamux streams that are opened and reset', yamux, [...yamuxStream(1), ...yamuxStream(8)]],
])('%s', (_, connect, request) => {
  it('disconnect a peer that never reads the replies, but not one that is only slow', () => {
    const stream = slowStream();
    const connection = connect(stream);
    const sendRequests = (): void => {
      for (let i = 0; i < 6000; i++) connection.data(Uint8Array.from(request));
    };
    sendRequests();
    connection.drained();
    sendRequests();
    expect(stream.destroy).not.toHaveBeenCalled();
    sendRequests();
    expect(stream.destroy).toHaveBeenCalled();
  });
});

it('a ping that is longer than its protocol allows closes the connection', () => {
  const [first, second] = [slowStream(), slowStream()];
  webSocket(first).data(Uint8Array.of(0x89, 0x80 | 126, 0, 126, ...new Uint8Array(4 + 126)));
  expect(first.end).toHaveBeenCalled();
  spdy(second).data(Uint8Array.of(0x80, 3, 0, 6, 0, 0, 0, 5, 0, 0, 0, 0, 1));
  expect(second.destroy).toHaveBeenCalled();
});

it('a duplicate SPDY stream ID closes the connection', () => {
  const [stream, headers] = [slowStream(), new HeaderWriter()];
  const connection = spdy(stream);
  const open = (): void => {
    const payload = [0, 0, 0, 1, 0, 0, 0, 0, 0, 0, ...headers.write({})];
    connection.data(Uint8Array.of(0x80, 3, 0, 1, 0, 0, 0, payload.length, ...payload));
  };
  open();
  expect(stream.destroy).not.toHaveBeenCalled();
  open();
  expect(stream.destroy).toHaveBeenCalled();
});
