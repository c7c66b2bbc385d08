import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { expect, it, vi } from 'vitest';

import { disconnectClients, listenOn } from '../../src/platform/os/net/listening.ts';

async function openConnection(server) {
  const listener = await listenOn(server, { host: '127.0.0.1', port: 0 });
  const client = connect(listener.address).on('error', () => {});
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  return { server, listener, client, accepted };
}

it.each([
  ['closing', ({ listener }) => listener.close()],
  ['disconnecting', ({ server }) => disconnectClients(server)],
])('%s releases a connection whose client has just abandoned the TLS handshake', async (_, end) => {
  const abandoned = await openConnection(createTlsServer());
  abandoned.client.write(Buffer.of(0x16));
  await vi.waitUntil(() => abandoned.accepted.bytesRead > 0, 10_000);
  const trigger = await openConnection(createServer());
  const closed = once(abandoned.accepted, 'close');
  // Both arrive in one iteration of the event loop, so the server's shutdown of the connection is still pending.
  trigger.accepted.once('data', () => end(abandoned));
  abandoned.client.destroy();
  trigger.client.write('now');
  try {
    await expect(closed).resolves.toBeDefined();
  } finally {
    await Promise.all([abandoned.listener.close(), trigger.listener.close()]);
  }
});
