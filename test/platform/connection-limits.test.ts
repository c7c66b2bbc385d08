import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls } from 'node:tls';
import { afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';

import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { ConnectionPool } from '../../src/platform/os/net/connection-pool.ts';
import { createOsPlatform, lastingErrors } from '../../src/platform/os/os-platform.ts';
import { ownLimits } from '../../src/platform/os/process/own-limits.ts';
import { ignoredEvents } from '../../src/platform/streams.ts';
import { silent } from '../kubelet/worlds.ts';

const anyPort = { host: '127.0.0.1', port: 0 };
const request = 'GET / HTTP/1.1\r\nhost: test\r\n\r\n';
const respond = async () => ({ status: 204, headers: {}, body: new Uint8Array() });
const echo = (stream) => ({ ...ignoredEvents, data: (bytes) => stream.write(bytes) });
const opened = [];
let admin, tenant, platform;

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-connections-'));
  const authority = await createAuthority(directory);
  const issue = (commonName) =>
    issueCertificate(authority, { commonName, organizations: [], hosts: [anyPort.host] });
  [admin, tenant] = [await issue('admin'), await issue('tenant')];
  rmSync(directory, { recursive: true });
});
beforeEach(() => {
  // This leaves 20 file descriptors for connections.
  vi.spyOn(ownLimits, 'openFilesMax').mockReturnValue(32);
  platform = createOsPlatform({ hostname: 'test', tls: admin, logger: silent });
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
});
afterEach(async () => {
  for (const listener of opened.splice(0)) await listener.close();
  // Sockets emit `close` at the end of an iteration of the event loop.
  for (let i = 0; i < 2; i++) await new Promise(setImmediate);
  vi.runOnlyPendingTimers().useRealTimers().restoreAllMocks();
  lastingErrors.clear('connections');
});

const listeners = {
  https: ({ http }) => http.serve(anyPort, respond, { tls: 'mutual' }),
  links: ({ links }) => links.listen(anyPort, () => ({})),
  http: ({ http }) => http.serve(anyPort, respond, { tls: 'none' }),
  streams: ({ streams }) => streams.listen(anyPort, echo),
};

async function listen(kind) {
  const listener = await listeners[kind](platform.network);
  opened.push(listener);
  return listener.address;
}

async function open(address, tls?) {
  const socket = tls === undefined ? connect(address) : connectTls({ ...address, ...tls });
  await once(socket.on('error', () => {}).resume(), tls === undefined ? 'connect' : 'secureConnect');
  return socket;
}

function isServed(socket) {
  socket.write(request);
  return (
    !socket.destroyed &&
    new Promise((resolve) => socket.once('data', () => resolve(true)).once('close', () => resolve(false)))
  );
}

it.each([
  ['https', 'nothing', '127.0.0.2'],
  ['https', 'nothing', '127.0.0.1'],
  ['https', 'no certificate', '127.0.0.1'],
  ['https', 'a certificate', '127.0.0.1'],
  ['links', 'nothing', '127.0.0.1'],
  ['http', 'nothing', '127.0.0.1'],
  ['streams', 'nothing', '127.0.0.1'],
])(
  '%s serves old and new clients while connections that show %s leak from %s',
  async (kind, shown, localAddress) => {
    const address = await listen(kind);
    const tls = ['https', 'links'].includes(kind) ? admin : undefined;
    const old = await open(address, tls);
    expect(await isServed(old)).toBe(true);
    const leakedTls = { 'no certificate': { ca: admin.ca }, 'a certificate': tenant }[shown];
    const leaked = [];
    for (let i = 0; i < 25; i++) leaked.push(await open({ ...address, localAddress }, leakedTls));
    expect(await isServed(await open(address, tls))).toBe(true);
    expect(await isServed(old)).toBe(true);
    const evicted = kind === 'streams' ? 17 : 7;
    expect(leaked.filter(({ destroyed }) => destroyed)).toHaveLength(evicted);
    expect(platform.metrics.text()).toContain(`evicted_connections_total{port="${address.port}"} ${evicted}`);
    const errors = lastingErrors.list().filter(({ component }) => component === 'connections');
    expect(errors).toMatchObject([{ object: `${localAddress} on port ${address.port}` }]);
    expect(errors[0].cause.includes('"tenant"')).toBe(leakedTls === tenant);
  },
);

it('takes the file descriptors for one port from a client that fills another', async () => {
  const [full, other] = [await listen('http'), await listen('https')];
  const leaked = [];
  for (let i = 0; i < 20; i++) leaked.push(await open(full));
  expect(await isServed(await open(other, admin))).toBe(true);
  expect(leaked[0].destroyed).toBe(true);
});

it.each(['https', 'links'])('%s closes a connection that begins no handshake', async (kind) => {
  const address = await listen(kind);
  const [idle, secured] = [await open(address), await open(address, admin)];
  vi.advanceTimersByTime(10_000);
  await once(idle, 'close');
  expect(await isServed(secured)).toBe(true);
});

it("evicts the least used of a client's older connections", () => {
  const pool = new ConnectionPool(4);
  for (const receivedBytes of [900, 50, 10, 10]) pool.add({ address: 'a', user: '', receivedBytes }, 1);
  expect(pool.chooseVictim().receivedBytes).toBe(50);
});
