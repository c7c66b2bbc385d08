import { once } from 'node:events';
import { createServer } from 'node:net';
import { Worker } from 'node:worker_threads';
import { afterAll, expect, it, onTestFinished } from 'vitest';

import { sendRequest } from '../../sim/live/services/http-request.ts';
import { SocketBroker } from '../../src/platform/os/net/socket-broker.ts';

const broker = new SocketBroker(() => []);
afterAll(() => broker.close());

const send = (port: number, more = {}) =>
  sendRequest(
    broker,
    { host: '127.0.0.1', port },
    { path: '/', headers: {}, timeoutMillis: 60_000, failingStatus: 500, ...more },
  );

async function listen(respond) {
  const server = createServer((socket) => socket.on('error', () => {}).once('data', () => respond(socket)));
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server;
}

it.each([
  ['a success', (socket) => socket.write('HTTP/1.1 404 Not Found\r\n'), {}, undefined],
  ['a failing status', (socket) => socket.end('HTTP/1.1 503 No\r\n'), {}, 'began with "HTTP/1.1 503"'],
  ['a response that is cut short', (socket) => socket.end('HTTP/'), {}, 'closed without a response'],
  ['a reset', (socket) => socket.resetAndDestroy(), {}, 'ECONNRESET'],
  ['silence', () => {}, { timeoutMillis: 50 }, 'no response within 50 ms'],
  ['an open TCP port', () => {}, { protocol: 'tcp' }, undefined],
])('reports %s', async (_, respond, request, failure) => {
  const server = await listen(respond);
  expect(await send(server.address().port, request)).toEqual(failure && expect.stringContaining(failure));
});

it('reports a refused connection', async () => {
  const server = await listen(() => {});
  const { port } = server.address();
  await once(server.close(), 'close');
  expect(await send(port)).toContain('connection refused');
});

it('completes its requests while the event loop of this process is blocked', async () => {
  const count = 20;
  const served = new Int32Array(new SharedArrayBuffer(4));
  const program = `
    const { parentPort, workerData: served } = require('node:worker_threads');
    const server = require('node:http').createServer((_, response) => {
      response.end();
      Atomics.add(served, 0, 1);
      Atomics.notify(served, 0);
    });
    server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));`;
  const server = new Worker(program, { eval: true, workerData: served });
  onTestFinished(async () => void (await server.terminate()));
  const [port] = await once(server, 'message');
  const requests = Array.from({ length: count }, () => send(port));
  for (let seen = 0; seen < count; seen = Atomics.load(served, 0))
    expect(Atomics.wait(served, 0, seen, 20_000)).not.toBe('timed-out');
  expect(await Promise.all(requests)).toEqual(requests.map(() => undefined));
});
