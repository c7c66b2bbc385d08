import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { once } from 'node:events';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';

import { FaultHits } from '../../../sim/engine/core/fault-hits.ts';
import { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { recognizePeer } from '../../../sim/live/peer-greeting.ts';
import { Relay, type PathPair } from '../../../sim/live/relay.ts';
import { RelayPath } from '../../../sim/live/relay-path.ts';

const shortMillis = 60;
/** Resolves when the socket ends or closes. `once` would reject on an error. */
const over = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.once('end', () => resolve());
    socket.once('close', () => resolve());
  });
const sleep = (millis: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, millis));

let hits: FaultHits;
let there: RelayPath;
let back: RelayPath;
let server: Server;
let relay: Relay;
let near: Socket;
/** The server's end of the connection. */
let far: Socket;
let receivedNear: string;
let receivedFar: string;

beforeEach(async () => {
  hits = new FaultHits();
  there = new RelayPath(new RandomStream('there'), hits);
  back = new RelayPath(new RandomStream('back'), hits);
  const paths: PathPair = { there, back };
  server = createServer({ allowHalfOpen: true });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepted = once(server, 'connection');
  const { port } = server.address() as AddressInfo;
  relay = await Relay.open({ host: '127.0.0.1', port }, () => () => paths);
  near = connect(relay.address);
  near.on('error', () => {});
  [far] = (await accepted) as [Socket];
  far.on('error', () => {});
  [receivedNear, receivedFar] = ['', ''];
  near.on('data', (bytes) => (receivedNear += bytes.toString()));
  far.on('data', (bytes) => (receivedFar += bytes.toString()));
});

afterEach(() => {
  near.destroy();
  far.destroy();
  relay.close();
  server.close();
});

describe('a relay', () => {
  it('forwards data and end of stream in both directions', async () => {
    near.write('hello');
    far.write('world');
    await expect.poll(() => [receivedNear, receivedFar]).toEqual(['world', 'hello']);
    near.end('!');
    await once(far, 'end');
    expect(receivedFar).toBe('hello!');
    far.end('?');
    await once(near, 'close');
    expect(receivedNear).toBe('world?');
  });

  it('holds data only in the direction that is cut', async () => {
    there.cut();
    near.write('a');
    far.write('b');
    await expect.poll(() => receivedNear).toBe('b');
    near.write('c');
    await sleep(shortMillis);
    expect(receivedFar).toBe('');
    expect(hits.count('packet-cut')).toBeGreaterThan(0);
    there.heal();
    await expect.poll(() => receivedFar).toBe('ac');
  });

  it('delivers a reset only once the path is open', async () => {
    there.clog();
    near.write('last words');
    near.resetAndDestroy();
    let closed = false;
    void over(far).then(() => (closed = true));
    await sleep(shortMillis);
    expect([receivedFar, closed]).toEqual(['', false]);
    there.unclog();
    await expect.poll(() => closed).toBe(true);
    expect(receivedFar).toBe('last words');
  });

  it('adds latency without reordering', async () => {
    there.faults.latencyMillis = [100, 101];
    const startedAt = performance.now();
    near.write('slow ');
    await sleep(20);
    there.faults.latencyMillis = undefined;
    near.write('quick');
    await expect.poll(() => receivedFar).toBe('slow quick');
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(99);
  });

  it('limits bandwidth', async () => {
    there.faults.bytesPerSecond = 100_000;
    const startedAt = performance.now();
    near.write('x'.repeat(20_000));
    await expect.poll(() => receivedFar.length, { timeout: 3000 }).toBe(20_000);
    expect(performance.now() - startedAt).toBeGreaterThanOrEqual(190);
  });

  it('applies backpressure while too much is buffered', async () => {
    there.clog();
    const bytes = 8 * 1024 * 1024;
    near.write('x'.repeat(bytes));
    await sleep(shortMillis);
    // What does not fit in the relay and the kernel buffers stays with the sender.
    expect(near.writableLength).toBeGreaterThan(0);
    there.unclog();
    await expect.poll(() => receivedFar.length, { timeout: 5000 }).toBe(bytes);
  });

  it('resets connections at both ends on request', async () => {
    const closed = Promise.all([over(near), over(far)]);
    there.resetConnections();
    await closed;
    expect(hits.count('connection-reset')).toBe(1);
    // A closed connection is detached from the path.
    there.resetConnections();
    expect(hits.count('connection-reset')).toBe(1);
  });

  it('closes a connection whose target is not listening', async () => {
    server.close();
    far.destroy();
    const late = connect(relay.address);
    late.on('error', () => {});
    await over(late);
  });

  it(
    'breaks a connection at the sender if its data is held for five seconds',
    { timeout: 10_000 },
    async () => {
      there.cut();
      near.write('anybody?');
      let farClosed = false;
      void over(far).then(() => (farClosed = true));
      await once(near, 'close');
      await sleep(shortMillis);
      expect(farClosed).toBe(false);
      there.clearFaults();
      await expect.poll(() => farClosed).toBe(true);
    },
  );
});

describe('the greeting of a link', () => {
  const paths = {} as PathPair;
  const other = {} as PathPair;
  const members = new Map([
    ['3de1c807f6dad092', paths],
    ['3de1c607f6dacd2c', other],
  ]);
  const head = Buffer.from('GET / HTTP/1.1\r\nupgrade: websocket\r\n\r\n');

  function frame(text: string): Buffer {
    const mask = Buffer.from([1, 2, 3, 4]);
    const payload = Buffer.from(text).map((byte, i) => byte ^ mask[i % 4]!);
    const size =
      payload.length < 126
        ? Buffer.from([0x80 | payload.length])
        : Buffer.from([0xfe, payload.length >> 8, payload.length & 0xff]);
    return Buffer.concat([Buffer.from([0x82]), size, mask, payload]);
  }

  it('identifies its sender, however it is fragmented', () => {
    for (const padding of ['', 'x'.repeat(200)]) {
      const bytes = Buffer.concat([head, frame(`hello ${padding} 3de1c607f6dacd2c`)]);
      expect(recognizePeer(members)(bytes)).toBe(other);
      const recognize = recognizePeer(members);
      const results = [...bytes].map((byte) => recognize(Buffer.from([byte])));
      expect(results.findIndex((one) => one !== undefined)).toBe(bytes.length - 1);
    }
  });

  it('is not recognized if it is not from a member', () => {
    expect(recognizePeer(members)(Buffer.concat([head, frame('hello 12345')]))).toBeUndefined();
    expect(recognizePeer(members)(Buffer.from('GET / HTTP/1.1\r\n'))).toBeUndefined();
  });
});
