import dns from 'node:dns';
import { once } from 'node:events';
import { connect } from 'node:net';
import { Worker } from 'node:worker_threads';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';

import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

const { http } = createOsPlatform({ hostname: 'test' }).network;
const body = new Uint8Array();
const get = (address, headers = {}) =>
  http.request(address, { method: 'GET', path: '/', headers, body }, { tls: 'none' });
const serve = () =>
  http.serve({ host: '127.0.0.1', port: 0 }, async () => ({ status: 200, headers: {}, body }), {
    tls: 'none',
  });

afterEach(() => vi.restoreAllMocks());

/** Gives every name two loopback addresses, and calls `onConnecting` after the first SYN. */
function resolveToTwoAddresses(onConnecting = () => {}) {
  vi.spyOn(dns, 'lookup').mockImplementation((_name, _options, resolved) => {
    setImmediate(() => {
      resolved(
        null,
        ['127.0.0.1', '127.0.0.2'].map((address) => ({ address, family: 4 })),
      );
      setImmediate(onConnecting);
    });
  });
}

it('accepts a token with many groups over HTTP/1.1, up to a limit', async () => {
  const listener = await serve();
  onTestFinished(() => listener.close());
  expect((await get(listener.address, { authorization: 'x'.repeat(60_000) })).status).toBe(200);
  expect((await get(listener.address, { authorization: 'x'.repeat(70_000) })).status).toBe(431);
});

it('connects to the only working address of a name although a SYN is lost', async () => {
  const isResumed = new Int32Array(new SharedArrayBuffer(4));
  const pausedServer = `
    const { parentPort, workerData } = require('node:worker_threads');
    const server = require('node:http').createServer((_, response) => response.end());
    server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
      parentPort.postMessage(server.address().port);
      Atomics.wait(workerData, 0, 0);
    });`;
  const worker = new Worker(pausedServer, { eval: true, workerData: isResumed });
  onTestFinished(() => worker.terminate());
  const [port] = await once(worker, 'message');
  // The kernel drops a SYN while the accept queue is full.
  for (let i = 0; i < 2; i++) {
    const socket = connect(port, '127.0.0.1');
    onTestFinished(() => socket.destroy());
    await once(socket, 'connect');
  }
  resolveToTwoAddresses(() => (Atomics.store(isResumed, 0, 1), Atomics.notify(isResumed, 0)));
  expect((await get({ host: 'distant.test', port })).status).toBe(200);
});

it('reports the failure of each address of a name', async () => {
  const listener = await serve();
  await listener.close();
  resolveToTwoAddresses();
  await expect(get({ ...listener.address, host: 'distant.test' })).rejects.toThrow(
    /ECONNREFUSED 127.0.0.1:.*; .*127.0.0.2:/,
  );
});
