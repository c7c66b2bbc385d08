import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { constants, createSecureServer } from 'node:http2';
import type { Http2ServerRequest, Http2ServerResponse, SecureServerOptions } from 'node:http2';
import { createServer as createHttp1Server } from 'node:https';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Server, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { decodeUtf8, emptyBytes, encodeUtf8 } from '../../src/base/bytes.ts';
import { createReloadable } from '../../src/base/reloadable.ts';
import { withHttp2 } from '../../src/cluster/http2.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import { readAll } from '../../src/client/server-pool.ts';
import type { HttpRequest, HttpRequestOptions, HttpResponse } from '../../src/platform/http.ts';
import type { Address, TlsMaterial } from '../../src/platform/network.ts';
import { createOsPlatform, type OsPlatform } from '../../src/platform/os/os-platform.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';

let directory = '';
let first: TlsMaterial;
let second: TlsMaterial;
let foreign: TlsMaterial;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'drydock-test-'));
  const subject = { organizations: [], hosts: ['127.0.0.1'] };
  const authority = await createAuthority(`${directory}/ca`);
  first = await issueCertificate(authority, { ...subject, commonName: 'first' });
  second = await issueCertificate(authority, { ...subject, commonName: 'second' });
  foreign = await issueCertificate(await createAuthority(`${directory}/other`), {
    ...subject,
    commonName: 'other',
  });
});

afterAll(() => rm(directory, { recursive: true, force: true }));

interface Listening {
  readonly address: Address;
  /** All sockets that the server has accepted. */
  readonly sockets: readonly Socket[];
}

async function listen(server: Server): Promise<Listening> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { address: { host: '127.0.0.1', port: (server.address() as AddressInfo).port }, sockets };
}

type Handler = (request: Http2ServerRequest, response: Http2ServerResponse) => void;

function serve(handle: Handler, options: SecureServerOptions = {}): Promise<Listening> {
  return listen(
    createSecureServer({ ...first, requestCert: true, rejectUnauthorized: false, ...options }, handle),
  );
}

/**
 * `/for-ever` starts a response that never ends, `/never` does not respond, and other paths return the
 * client's CN.
 */
const defaultHandler: Handler = ({ url, socket }, response) => {
  if (url === '/for-ever') response.write('begun');
  else if (url !== '/never') response.end(String((socket as TLSSocket).getPeerCertificate().subject?.CN));
};

const newHost = (): OsPlatform => createOsPlatform({ hostname: 'test', tls: first });

function open(
  host: OsPlatform,
  address: Address,
  path: string,
  options: Partial<HttpRequestOptions> = {},
): Promise<HttpResponse> {
  const request: HttpRequest = { method: 'GET', path, headers: {}, body: emptyBytes };
  return host.network.http.request(address, request, { tls: 'mutual', isShared: true, ...options });
}

async function read(...given: Parameters<typeof open>): Promise<string> {
  return decodeUtf8(await readAll(await open(...given)));
}

describe('requests that share a connection', () => {
  it('are used by an API client, however many are concurrent', async () => {
    const { address, sockets } = await serve(({ url }, response) => response.end(JSON.stringify(url)));
    const client = createApiClient(newHost(), { servers: [address], tls: 'mutual', userAgent: 'test' });
    const paths = Array.from({ length: 80 }, (_, index) => `/${index}`);
    expect(await Promise.all(paths.map((path) => client.read(path)))).toEqual(paths);
    expect(sockets).toHaveLength(1);
  });

  it('open a new one after the host has retired its connections', async () => {
    const { address, sockets } = await serve(defaultHandler);
    const host = newHost();
    await read(host, address, '/');
    host.retireConnections();
    expect(await read(host, address, '/')).toBe('first');
    expect(sockets).toHaveLength(2);
  });

  it('carry headers, and bodies larger than any window', async () => {
    const { address } = await serve((request, response) => {
      response.writeHead(201, {
        echo: `${request.method} ${request.url} ${String(request.headers['input'])}`,
      });
      void text(request).then((body) => response.end(body));
    });
    const body = 'abcdefghi'.repeat(600_000);
    const request = { method: 'PUT', path: '/a b', headers: { input: 'this' }, body: encodeUtf8(body) };
    const response = await newHost().network.http.request(address, request, {
      tls: 'mutual',
      isShared: true,
    });
    expect(response).toMatchObject({ status: 201, headers: { echo: 'PUT /a%20b this' } });
    expect(decodeUtf8(await readAll(response)) === body).toBe(true);
  });

  it('receive the error when our server rejects a body before reading all of it', async () => {
    const { http } = withHttp2(newHost()).network;
    const okResponse = { status: 200, headers: {}, body: emptyBytes };
    const listener = await http.serve({ host: '127.0.0.1', port: 0 }, () => Promise.resolve(okResponse), {
      tls: 'mutual',
    });
    onTestFinished(() => listener.close());
    const host = newHost();
    const request = { method: 'PUT', path: '/', headers: {}, body: new Uint8Array(20_000_000) };
    const response = await host.network.http.request(listener.address, request, {
      tls: 'mutual',
      isShared: true,
    });
    expect([response.status, decodeUtf8(await readAll(response))]).toEqual([
      413,
      expect.stringContaining('at most'),
    ]);
    expect((await open(host, listener.address, '/')).status).toBe(200);
  });

  it('open another connection when watches have filled the first', async () => {
    const { address, sockets } = await serve(defaultHandler, { settings: { maxConcurrentStreams: 2 } });
    const host = newHost();
    for (let watches = 0; watches < 4; watches++) await open(host, address, '/for-ever');
    expect(await read(host, address, '/')).toBe('first');
    expect(sockets).toHaveLength(3);
  });

  it('present the current certificate, or none with tls: unnamed', async () => {
    const { address } = await serve(defaultHandler);
    const { value, publish } = createReloadable(first);
    const host = createOsPlatform({ hostname: 'test', tls: value });
    expect(await read(host, address, '/')).toBe('first');
    expect(await read(host, address, '/', { tls: 'unnamed' })).toBe('undefined');
    publish(second);
    expect(await read(host, address, '/')).toBe('second');
  });

  it.each(['mutual', 'unnamed'] as const)('reject a server from another CA: %s', async (tls) => {
    const { address } = await serve(defaultHandler, foreign);
    await expect(open(newHost(), address, '/', { tls })).rejects.toMatchObject({ code: 'EUNTRUSTED' });
  });

  it('fall back to HTTP/1.1 after probing a server without HTTP/2 once', async () => {
    const { address, sockets } = await listen(
      createHttp1Server(first, ({ httpVersion }, response) => response.end(httpVersion)),
    );
    const host = newHost();
    for (let attempt = 0; attempt < 3; attempt++) expect(await read(host, address, '/')).toBe('1.1');
    expect(sockets).toHaveLength(2);
  });

  it('fail with ECONNREFUSED if nothing listens, so that another server can be tried', async () => {
    await expect(open(newHost(), { host: '127.0.0.1', port: 1 }, '/')).rejects.toMatchObject({
      code: 'ECONNREFUSED',
    });
  });

  it('fail individually on an invalid header', async () => {
    const { address } = await serve(defaultHandler);
    const host = newHost();
    const request = { method: 'GET', path: '/', headers: { connection: 'close' }, body: emptyBytes };
    const sent = host.network.http.request(address, request, { tls: 'mutual', isShared: true });
    await expect(sent).rejects.toMatchObject({ name: 'NetworkError' });
    expect(await read(host, address, '/')).toBe('first');
  });

  it('use their own connection if their head is large, without affecting the others', async () => {
    const { address } = await serve(defaultHandler, { allowHTTP1: true });
    const host = newHost();
    await open(host, address, '/for-ever');
    expect((await open(host, address, `/${'x'.repeat(140_000)}`)).status).toBe(431);
    expect(await read(host, address, '/')).toBe('first');
  });

  it('are cancelled individually, and the server is notified', async () => {
    const cancelled = Promise.withResolvers<number>();
    const { address, sockets } = await serve((request, response) => {
      if (request.url === '/for-ever')
        request.stream.once('close', () => cancelled.resolve(request.stream.rstCode));
      defaultHandler(request, response);
    });
    const host = newHost();
    const abort = new AbortController();
    const reading = readAll(await open(host, address, '/for-ever', { signal: abort.signal }));
    abort.abort();
    await expect(reading).rejects.toMatchObject({ code: 'ABORTED' });
    expect(await cancelled.promise).toBe(constants.NGHTTP2_CANCEL);
    expect(await read(host, address, '/')).toBe('first');
    expect(sockets).toHaveLength(1);
  });

  it.each([
    ['the connection is closed', ({ sockets }: Listening) => sockets[0]!.destroy()],
    ['the connection is reset', ({ sockets }: Listening) => sockets[0]!.resetAndDestroy()],
  ])('fail instead of returning a truncated response when %s, and reconnect', async (_, cut) => {
    const server = await serve(defaultHandler);
    const host = newHost();
    const unanswered = open(host, server.address, '/never');
    const halfRead = readAll(await open(host, server.address, '/for-ever'));
    cut(server);
    const broken = { status: 'rejected', reason: { name: 'NetworkError', code: 'ECONNRESET' } };
    expect(await Promise.allSettled([unanswered, halfRead])).toMatchObject([broken, broken]);
    expect(await read(host, server.address, '/')).toBe('first');
  });

  it('finish on a connection that received GOAWAY, while new ones use another', async () => {
    const started = Promise.withResolvers<Http2ServerResponse>();
    const { address, sockets } = await serve((request, response) => {
      if (request.url === '/for-ever') {
        request.stream.session!.goaway();
        started.resolve(response);
      }
      defaultHandler(request, response);
    });
    const host = newHost();
    const reading = readAll(await open(host, address, '/for-ever'));
    expect(await read(host, address, '/')).toBe('first');
    (await started.promise).end(' and ended');
    expect(decodeUtf8(await reading)).toBe('begun and ended');
    expect(sockets).toHaveLength(2);
  });

  it('wait for the same handshake after one of them has timed out', async () => {
    const server = await serve(defaultHandler);
    const relay = await listen(createServer());
    const host = newHost();
    for (let attempt = 0; attempt < 3; attempt++)
      await expect(open(host, relay.address, '/', { timeoutMillis: 500 })).rejects.toThrow('no response');
    expect(relay.sockets).toHaveLength(1);
    relay.sockets[0].pipe(connect(server.address).on('error', () => {})).pipe(relay.sockets[0]);
    expect(await read(host, relay.address, '/')).toBe('first');
  });

  it('keep the connection to a server that is only slow', async () => {
    const sessions = new Set();
    const { address } = await serve((request, response) => {
      sessions.add(request.stream.session);
      defaultHandler(request, response);
    });
    const host = newHost();
    await read(host, address, '/');
    const [session] = sessions;
    const roundTrip = () => new Promise((resolve) => session.ping(resolve));
    await roundTrip();
    await expect(open(host, address, '/never', { timeoutMillis: 50 })).rejects.toThrow('no response');
    // The client's own ping arrives before the first ends, and is acknowledged before the second does.
    await roundTrip();
    await roundTrip();
    expect(await read(host, address, '/')).toBe('first');
    expect(sessions.size).toBe(1);
  });

  it('abandon a connection that has gone silent', async () => {
    const server = await serve(defaultHandler);
    const relay = await listen(
      createServer((socket) => socket.pipe(connect(server.address).on('error', () => {})).pipe(socket)),
    );
    const host = newHost();
    expect(await read(host, relay.address, '/')).toBe('first');
    relay.sockets[0]!.unpipe().pause();
    // The first attempt may still see earlier traffic, but the second certainly does not.
    for (let attempt = 0; attempt < 2; attempt++)
      await expect(open(host, relay.address, '/never', { timeoutMillis: 50 })).rejects.toMatchObject({
        code: 'ETIMEDOUT',
      });
    expect(await read(host, relay.address, '/')).toBe('first');
  });

  it('keep the process alive only until they are answered', () => {
    const script = `
      import { createSecureServer } from 'node:http2';
      import { createOsPlatform } from './src/platform/os/os-platform.ts';
      const tls = ${JSON.stringify(first)};
      const server = createSecureServer(tls, (_, response) => response.write('la', () => setTimeout(() => response.end('te'), 200).unref()));
      server.on('session', (session) => session.unref());
      await new Promise((listens) => server.listen(0, '127.0.0.1', listens));
      const { http } = createOsPlatform({ hostname: 'test', tls }).network;
      const request = { method: 'GET', path: '/', headers: {}, body: new Uint8Array() };
      for (const _ of [1, 2]) {
        const { body } = await http.request({ host: '127.0.0.1', port: server.address().port }, request, { tls: 'mutual', isShared: true });
        server.unref();
        for await (const chunk of body) process.stdout.write(chunk);
      }`;
    const args = ['--input-type=module'];
    const ran = spawnSync(process.execPath, args, { input: script, encoding: 'utf8', timeout: 20_000 });
    expect(ran).toMatchObject({ status: 0, stdout: 'latelate' });
  });
});
