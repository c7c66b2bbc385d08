import { once } from 'node:events';
import { request as http1Request } from 'node:http';
import { connect } from 'node:http2';
import { text } from 'node:stream/consumers';

import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';

import { encodeUtf8 } from '../../src/base/bytes.ts';
import { GrpcServer } from '../../src/grpc/server.ts';
import { runContained } from '../../src/platform/containment.ts';
import { requestBodyBytesMax } from '../../src/platform/http.ts';
import { createOsContainment } from '../../src/platform/os/os-containment.ts';
import { OsHttp } from '../../src/platform/os/http/os-http.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { FakeClock } from '../client/fake-platform.ts';
import { recordingContainment } from '../recording-containment.ts';

function bug() {
  throw new TypeError('bug');
}

const containment = recordingContainment();
const { contained } = containment;
const released = [];
let listener;
let grpc;
let session;

async function* breaking() {
  yield encodeUtf8('first');
  bug();
}

async function handle({ path, isBodyTooLarge }) {
  if (path === '/throws') bug();
  if (path === '/breaks') return { status: 200, headers: {}, body: breaking() };
  if (path === '/upgrade') {
    const upgrade = () => ({ data: bug, drained() {}, ended() {}, closed: () => released.push('upgrade') });
    return {
      status: 101,
      headers: { connection: 'Upgrade', upgrade: 'test' },
      body: new Uint8Array(),
      upgrade,
    };
  }
  return { status: isBodyTooLarge ? 413 : 200, headers: {}, body: encodeUtf8('from the handler') };
}

const methods = new Map([
  ['/t.T/Echo', { handle: (request, call) => call.reply(request) }],
  ['/t.T/Unary', { handle: bug }],
  ['/t.T/Open', { open: bug }],
  [
    '/t.T/Message',
    { open: () => ({ message: bug, halfClosed() {}, drained() {}, cancelled: () => released.push('call') }) },
  ],
]);

beforeAll(async () => {
  const platform = { ...createOsPlatform({ hostname: 'test' }), containment };
  grpc = new GrpcServer(platform, { methods, http: handle, reportsLargeBodies: true });
  const options = { tls: 'none', http2: grpc.accept, upgrades: true, reportsLargeBodies: true };
  listener = await new OsHttp(undefined, containment).serve({ host: '127.0.0.1', port: 0 }, handle, options);
  session = connect(`http://127.0.0.1:${listener.address.port}`);
});
beforeEach(() => {
  contained.length = 0;
  released.length = 0;
});
afterAll(async () => {
  session.destroy();
  grpc.close();
  await listener.close();
});

const clients = {
  async 'HTTP/1.1'(path, body) {
    const [response] = await once(
      http1Request({ ...listener.address, path, method: 'POST' }).end(body),
      'response',
    );
    return [response.statusCode, await text(response)];
  },
  async 'HTTP/2'(path, body) {
    const stream = session.request({ ':path': path, ':method': 'POST' }).end(body);
    const [head] = await once(stream, 'response');
    return [head[':status'], await text(stream)];
  },
};

describe.each(Object.entries(clients))('a server of %s', (_, send) => {
  it('responds with 500 when its handler throws, and continues', async () => {
    expect((await send('/throws'))[0]).toBe(500);
    expect(contained).toEqual([{ site: 'request', message: 'bug', method: 'POST', path: '/throws' }]);
    expect((await send('/'))[0]).toBe(200);
  });

  it('breaks a response whose body throws, so that it does not look complete', async () => {
    await expect(send('/breaks')).rejects.toThrow(/aborted|hang up|INTERNAL_ERROR/);
    expect(contained).toMatchObject([{ site: 'watch', path: '/breaks' }]);
    expect((await send('/'))[0]).toBe(200);
  });

  it('lets its handler reject a body that is too large', async () => {
    expect(await send('/', Buffer.alloc(requestBodyBytesMax + 1))).toEqual([413, 'from the handler']);
  });
});

it('closes an upgraded connection whose receiver throws', async () => {
  const headers = { connection: 'Upgrade', upgrade: 'test' };
  const [, socket] = await once(
    http1Request({ ...listener.address, path: '/upgrade', headers }).end(),
    'upgrade',
  );
  socket.on('error', () => {}).resume();
  socket.write('bytes');
  await new Promise((resolve) => socket.once('close', resolve));
  expect(contained).toMatchObject([{ site: 'request', message: 'bug' }]);
  await vi.waitFor(() => expect(released).toEqual(['upgrade']));
});

describe('a gRPC method that throws', () => {
  async function statusOf(name) {
    const stream = session.request({
      ':path': `/t.T/${name}`,
      ':method': 'POST',
      'content-type': 'application/grpc',
    });
    let status;
    for (const event of ['response', 'trailers'])
      stream.on(event, (fields) => (status = fields['grpc-status']));
    await once(stream.end(Buffer.alloc(5)).resume(), 'close');
    return status;
  }

  it.each(['Unary', 'Open', 'Message'])(
    'ends its call with INTERNAL, not the connection: %s',
    async (name) => {
      expect(await statusOf(name)).toBe('13');
      expect(contained).toEqual([{ site: 'request', message: 'bug', method: `/t.T/${name}` }]);
      expect(released).toEqual(name === 'Message' ? ['call'] : []);
      expect(await statusOf('Echo')).toBe('0');
    },
  );
});

it('restarts a background task with backoff until it is stopped', async () => {
  const clock = new FakeClock();
  const stop = new AbortController();
  const startedAt = [];
  const task = async () => {
    startedAt.push(clock.monotonicMillis());
    bug();
  };
  const running = runContained({ clock, containment }, 'task', task, stop.signal);
  await clock.advance(200_000);
  stop.abort();
  await running;
  expect(startedAt.slice(1).map((millis, i) => (millis - startedAt[i]) / 1000)).toEqual([
    1, 2, 4, 8, 16, 32, 60, 60,
  ]);
});

it('counts every exception, but logs a bounded number of stacks', () => {
  vi.stubEnv('DRYDOCK_FAIL_ON_EXCEPTION', '');
  const stacks = [];
  const real = createOsContainment({ error: (_, { stack }) => stack && stacks.push(stack) });
  vi.unstubAllEnvs();
  for (let i = 0; i < 100; i++) real.contain('reconcile', new TypeError('bug'));
  expect([real.countOf('reconcile'), stacks.length]).toEqual([100, 20]);
  expect(stacks[0]).toMatch(/TypeError: bug\n +at /);
});
