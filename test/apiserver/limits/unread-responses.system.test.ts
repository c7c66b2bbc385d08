import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';

import { withHttp2 } from '../../../src/cluster/http2.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { configMap, configMaps, Harness, pod, pods } from '../harness.ts';
import { testPlatform } from '../test-platform.ts';

const tenantBytesMax = 2 * 2 ** 20;
const objects = 12;
const readers = 8;
const polling = { timeout: 20_000 };
const webSocket = 'connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-key: a\r\n';
const closers: (() => void)[] = [];
let h: Harness;
let listener;
let [handled, dropped] = [0, 0];

async function* longLog() {
  for (let i = 0; i < 1000; i++) yield new Uint8Array(65_536);
}

beforeAll(async () => {
  h = await Harness.start({
    platform: testPlatform(1, async () => ({ status: 200, headers: {}, body: longLog() })),
    more: { memoryBytes: 64 * tenantBytesMax, authorizationMode: ['AlwaysAllow'] },
  });
  for (let i = 0; i < objects; i++)
    await h.must('POST', configMaps, configMap(`c${i}`, { a: 'x'.repeat(1e6) }));
  const addresses = [{ type: 'InternalIP', address: '127.0.0.1' }];
  const status = { addresses, daemonEndpoints: { kubeletEndpoint: { Port: 1 } } };
  await h.must('POST', '/api/v1/nodes', { metadata: { name: 'n' }, status });
  await h.must('POST', pods, pod('p', { spec: { nodeName: 'n' } }));
  const handle = async (request) => {
    const transfer = request.transfer();
    const abort = () => {
      dropped++;
      transfer.abort();
    };
    const identity = { user: request.headers.user ?? 'tenant', groups: [] };
    const response = await h.server.handle({
      ...request,
      identity,
      transfer: () => ({ ...transfer, abort }),
    });
    handled++;
    if (response.status === 429) dropped++;
    return response;
  };
  const { http } = withHttp2(createOsPlatform({ hostname: 'test' })).network;
  listener = await http.serve({ host: '127.0.0.1', port: 0 }, handle, { tls: 'none', upgrades: true });
});
afterAll(() => listener.close());
afterEach(async () => {
  for (const close of closers.splice(0)) close();
  await untilReleased();
  [handled, dropped] = [0, 0];
});

async function unreadBytes(): Promise<number> {
  return Number(/^drydock_apiserver_unread_response_bytes (.*)/m.exec((await h.get('/metrics')).text)![1]);
}

function untilReleased(): Promise<void> {
  return vi.waitFor(async () => expect(await unreadBytes()).toBe(0), polling);
}

function http1(path: string, headers = '', times = 1) {
  const socket = connect(listener.address).on('error', () => {});
  socket.write(`GET ${path} HTTP/1.1\r\nhost: test\r\n${headers}\r\n`.repeat(times));
  closers.push(() => socket.destroy());
}

function http2(path: string, headers = {}) {
  const session = connectHttp2(`http://127.0.0.1:${listener.address.port}`).on('error', () => {});
  closers.push(() => session.destroy());
  return session.request({ ':path': path, ...headers }).on('error', () => {});
}

const protocols = { 'HTTP/1.1': http1, 'HTTP/2': http2, WebSocket: (path) => http1(path, webSocket) };
// Responses share no indented JSON.
const paths = {
  get: `${configMaps}/c0?pretty=true`,
  list: `${configMaps}?pretty=true`,
  watch: `${configMaps}?watch=1`,
  log: `${pods}/p/log`,
};

it.each([
  ['get', 'HTTP/2'],
  ['list', 'HTTP/1.1'],
  ['list', 'HTTP/2'],
  ...Object.keys(protocols).flatMap((protocol) => [
    ['watch', protocol],
    ['log', protocol],
  ]),
])('bounds the unread %s responses of a tenant over %s, and serves another', async (verb, protocol) => {
  // The second list already exceeds the limit.
  const count = verb === 'list' ? 2 : readers;
  for (let i = 0; i < count; i++) protocols[protocol](paths[verb]);
  await vi.waitFor(async () => {
    await h.platform.clock.advance(250);
    expect(handled).toBe(count);
    expect(dropped).toBeGreaterThanOrEqual(count / 2);
  }, polling);
  expect(await unreadBytes()).toBeGreaterThan(0);
  expect(await unreadBytes()).toBeLessThan((objects + 1) * 1e6 + tenantBytesMax);
  expect((await json(http2(paths.get, { user: 'other' }))).data.a).toHaveLength(1e6);
});

it('sends a list that exceeds every limit, and releases it while the connection stays open', async () => {
  expect((await json(http2(configMaps))).items).toHaveLength(objects);
  const response = await fetch(`http://127.0.0.1:${listener.address.port}${configMaps}`);
  expect((await response.json()).items).toHaveLength(objects);
  await untilReleased();
});

it('keeps many logs open while their client reads them', async () => {
  const readSome = async () => {
    let bytes = 0;
    for await (const chunk of http2(paths.log)) if ((bytes += chunk.length) > 1e6) break;
  };
  await Promise.all(Array.from({ length: readers }, readSome));
  expect([handled, dropped]).toEqual([readers, 0]);
});

it('releases the watch of a HEAD request, and pipelined responses when their connection closes', async () => {
  await once(http2(paths.watch, { ':method': 'HEAD' }).resume(), 'close');
  await untilReleased();
  http1(configMaps, '', 20);
  await vi.waitFor(() => expect(handled).toBe(21), polling);
});
