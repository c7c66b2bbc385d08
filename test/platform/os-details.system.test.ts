import { spawn } from 'node:child_process';
import { mkdtemp, readFile, readdir, rm, stat, writeFile } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as tlsConnect } from 'node:tls';
import { MessageChannel } from 'node:worker_threads';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { decodeUtf8, emptyBytes } from '../../src/base/bytes.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import type { HttpHandler, HttpRequest, HttpServerRequest } from '../../src/platform/http.ts';
import type { LinkEvents } from '../../src/platform/links.ts';
import type { Listener } from '../../src/platform/network.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { requestBodyBytesMax } from '../../src/platform/http.ts';
import { linkSilenceMillisMax } from '../../src/platform/os/net/os-links.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import {
  createAuthority,
  issueCertificate,
  loadAuthority,
  saveTlsMaterial,
} from '../../src/platform/os/crypto/pki.ts';
import type { Authority } from '../../src/platform/os/crypto/pki.ts';
import { linkOverPort } from '../../src/platform/os/net/port-links.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import type { TlsMaterial } from '../../src/platform/os/net/tls.ts';

let root = '';
let authority: Authority;
let material: TlsMaterial;
let foreign: TlsMaterial;

const host = {
  commonName: 'server-1',
  organizations: ['drydock:hosts', 'more'],
  hosts: ['127.0.0.1', 'localhost'],
};

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'drydock-test-'));
  authority = await createAuthority(`${root}/ca`);
  material = await issueCertificate(authority, host);
  foreign = await issueCertificate(await createAuthority(`${root}/other-ca`), host);
});

afterAll(() => rm(root, { recursive: true, force: true }));

const get: HttpRequest = { method: 'GET', path: '/', headers: {}, body: emptyBytes };
const loopback = { host: '127.0.0.1', port: 0 };
const platformWith = (tls: TlsMaterial) => createOsPlatform({ hostname: 'test', tls });

const ignoredEvents: LinkEvents = { message() {}, closed() {} };

describe('certificates', () => {
  it('are issued, saved with owner-only keys and loaded again', async () => {
    const loaded = await loadAuthority(`${root}/ca`);
    const again = await issueCertificate(loaded, host);
    await saveTlsMaterial(`${root}/pki`, again);
    expect(await loadTlsMaterial(`${root}/pki`)).toEqual(again);
    expect(again.ca).toBe(material.ca);
    for (const path of ['ca/ca.key', 'pki/host.key']) {
      expect((await stat(`${root}/${path}`)).mode & 0o777).toBe(0o600);
    }
    expect(await readdir(`${root}/pki`)).toEqual(['ca.crt', 'host.crt', 'host.key']);
  });

  it('come from exactly one CA per directory', async () => {
    await expect(createAuthority(`${root}/ca`)).rejects.toMatchObject({
      name: 'DiskError',
      code: 'EEXIST',
    });
    await expect(loadAuthority(`${root}/none`)).rejects.toMatchObject({
      name: 'DiskError',
      code: 'ENOENT',
    });
  });
});

describe('HTTP over mutual TLS', () => {
  let listener: Listener;
  let seen: HttpServerRequest | undefined;

  beforeAll(async () => {
    listener = await platformWith(material).network.http.serve(
      loopback,
      async (request) => {
        seen = request;
        return { status: 200, headers: {}, body: emptyBytes };
      },
      { tls: 'mutual' },
    );
  });

  afterAll(() => listener.close());

  /** Sends a request over raw TLS, with an untrusted certificate or none. */
  const requestAs = (credentials: { cert?: string; key?: string; maxVersion?: 'TLSv1.2' }): Promise<string> =>
    new Promise((resolve, reject) => {
      const socket = tlsConnect({ ...listener.address, ca: material.ca, ...credentials }, () => {
        socket.write('GET / HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n');
      });
      let response = '';
      socket.on('data', (bytes: Buffer) => (response += bytes.toString()));
      socket.once('error', reject);
      socket.once('close', () => resolve(response));
    });

  it('uses the CN as the user and O as the groups', async () => {
    const client = platformWith(await issueCertificate(authority, { ...host, commonName: 'kim', hosts: [] }));
    await client.network.http.request(listener.address, get, { tls: 'mutual' });
    expect(seen!.identity).toEqual({
      user: 'kim',
      groups: ['drydock:hosts', 'more'],
      serial: expect.stringMatching(/^[0-9a-f]{32}$/),
      issuedAtMillis: expect.any(Number),
    });
  });

  it('still identifies the client when a later connection resumes its TLS session', async () => {
    const users: (string | undefined)[] = [];
    const closing = await platformWith(material).network.http.serve(
      loopback,
      async (request) => {
        users.push(request.identity?.user);
        return { status: 200, headers: { connection: 'close' }, body: emptyBytes };
      },
      { tls: 'mutual' },
    );
    const { http } = platformWith(material).network;
    for (let i = 0; i < 3; i++) {
      const { body } = await http.request(closing.address, get, { tls: 'mutual' });
      for await (const chunk of body as AsyncIterable<Uint8Array>) expect(chunk).toHaveLength(0);
    }
    expect(users).toEqual(['server-1', 'server-1', 'server-1']);
    await closing.close();
  });

  it('serves a client without a certificate, which has no identity', async () => {
    expect(await requestAs({})).toContain('200 OK');
    expect(seen!.identity).toBeUndefined();
  });

  it('does not trust a certificate from another CA', async () => {
    expect(await requestAs({ cert: foreign.cert, key: foreign.key })).toContain('200 OK');
    expect(seen!.identity).toBeUndefined();
  });

  it('reports both names of a CA that is configured twice', async () => {
    const twice = await platformWith(material).network.http.serve(
      loopback,
      async (request) => {
        seen = request;
        return { status: 200, headers: {}, body: emptyBytes };
      },
      { tls: { ...material, clientCertificates: 'asked', otherAuthorities: { again: material.ca } } },
    );
    await platformWith(material).network.http.request(twice.address, get, { tls: 'mutual' });
    expect(seen!.identity?.signedBy).toEqual(['ca', 'again']);
    await twice.close();
  });

  it('accepts only TLS 1.3', async () => {
    await expect(requestAs({ maxVersion: 'TLSv1.2' })).rejects.toThrow('protocol version');
  });

  it('rejects a server from another CA', async () => {
    const impostor = await platformWith(foreign).network.http.serve(
      loopback,
      async () => {
        throw new Error('must not be called');
      },
      { tls: 'mutual' },
    );
    const pending = platformWith(material).network.http.request(impostor.address, get, { tls: 'mutual' });
    await expect(pending).rejects.toMatchObject({ name: 'NetworkError', code: 'EUNTRUSTED' });
    await impostor.close();
  });

  it('fails with EUNTRUSTED on a host without a certificate', async () => {
    const { http, links } = createOsPlatform({ hostname: 'bare' }).network;
    const missing = { name: 'NetworkError', code: 'EUNTRUSTED' };
    await expect(http.request(listener.address, get, { tls: 'mutual' })).rejects.toMatchObject(missing);
    await expect(links.connect(listener.address, ignoredEvents)).rejects.toMatchObject(missing);
    await expect(links.listen(loopback, () => ignoredEvents)).rejects.toMatchObject(missing);
  });
});

describe('plain HTTP', () => {
  /** Sends `text` and returns everything received until the connection closes. */
  async function exchange(text: string, handle: HttpHandler): Promise<string> {
    const { http } = platformWith(material).network;
    const listener = await http.serve(loopback, handle, { tls: 'none', upgrades: true });
    const socket = createConnection(listener.address);
    let response = '';
    socket.on('data', (bytes) => (response += bytes.toString())).on('error', () => {});
    socket.write(text);
    await new Promise((resolve) => socket.once('close', resolve));
    await listener.close();
    return response;
  }

  it('closes the connection on an upgrade request while an earlier response is pending', async () => {
    const head = 'GET / HTTP/1.1\r\nhost: a\r\n';
    const text = `${head}\r\n${head}connection: upgrade\r\nupgrade: websocket\r\n\r\n`;
    expect(await exchange(text, () => new Promise(() => {}))).toBe('');
  });

  it('accepts headers that are named like Object properties', async () => {
    const text = 'GET / HTTP/1.0\r\n__proto__: a\r\nconstructor: b\r\nConstructor: c\r\n\r\n';
    const response = await exchange(text, async ({ repeated }) => ({
      status: 200,
      headers: { repeated: JSON.stringify(repeated) },
      body: emptyBytes,
    }));
    expect(response).toContain('repeated: {"constructor":["b","c"]}');
  });

  it('responds with 413 to a body above the limit, and accepts one at the limit', async () => {
    const { http } = platformWith(material).network;
    const listener = await http.serve(
      loopback,
      async (request) => ({
        status: 200,
        headers: { 'x-length': String(request.body.length) },
        body: emptyBytes,
      }),
      { tls: 'none' },
    );
    const post = (length: number) =>
      http.request(
        listener.address,
        { ...get, method: 'POST', body: new Uint8Array(length) },
        { tls: 'none' },
      );
    expect((await post(requestBodyBytesMax)).headers['x-length']).toBe(String(requestBodyBytesMax));
    expect((await post(requestBodyBytesMax + 1)).status).toBe(413);
    expect((await post(2 * requestBodyBytesMax)).status).toBe(413);
    await listener.close();
  });
});

describe('a body that fails while streaming', () => {
  it('also fails at the client, without stopping the server', async () => {
    const { http } = platformWith(material).network;
    async function* body(): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(3);
      throw new NetworkError('ECONNRESET', 'the kubelet behind went away');
    }
    const listener = await http.serve(loopback, async () => ({ status: 200, headers: {}, body: body() }), {
      tls: 'none',
    });
    const response = await http.request(listener.address, get, { tls: 'none' });
    const reading = (async () => {
      for await (const chunk of response.body as AsyncIterable<Uint8Array>) expect(chunk).toHaveLength(3);
    })();
    await expect(reading).rejects.toMatchObject({ name: 'NetworkError', code: 'ECONNRESET' });
    await listener.close();
  });
});

describe('links', () => {
  it('reject a peer without a certificate from our CA', async () => {
    const listener = await platformWith(material).network.links.listen(loopback, () => {
      throw new Error('must not be accepted');
    });
    const stranger = platformWith({ ...foreign, ca: material.ca });
    await expect(stranger.network.links.connect(listener.address, ignoredEvents)).rejects.toMatchObject({
      name: 'NetworkError',
    });
    const noCertificate = new Promise<string>((resolve) => {
      const socket = tlsConnect({ ...listener.address, ca: material.ca }, () =>
        socket.write('GET / HTTP/1.1\r\n\r\n'),
      );
      socket.once('error', (error) => resolve(error.message));
      socket.once('data', () => resolve('an answer'));
      socket.once('close', () => resolve('closed'));
    });
    expect(await noCertificate).not.toBe('an answer');
    await listener.close();
  });

  it('close within the limit when the peer goes silent', { timeout: 15_000 }, async () => {
    const { links, streams } = platformWith(material).network;
    const listener = await links.listen(loopback, () => ignoredEvents);
    // A relay that can drop all traffic, like a host that lost power.
    let isHolding = false;
    const relay = await streams.listen(loopback, (client) => {
      const server = createConnection(listener.address);
      server.on('data', (bytes) => isHolding || client.write(bytes));
      server.on('error', () => {});
      return {
        data: (bytes) => void (isHolding || server.write(bytes)),
        drained() {},
        ended: () => server.end(),
        closed: () => server.destroy(),
      };
    });
    const closed = Promise.withResolvers<string>();
    await links.connect(relay.address, { message() {}, closed: closed.resolve });
    isHolding = true;
    const start = performance.now();
    expect(await closed.promise).toContain('silent');
    expect(performance.now() - start).toBeLessThan(linkSilenceMillisMax + 4_000);
    await relay.close();
    await listener.close();
  });
});

describe('links between threads', () => {
  it('carry messages in order, count unread bytes and close both ends', async () => {
    const { port1, port2 } = new MessageChannel();
    const received: unknown[] = [];
    const all = Promise.withResolvers<void>();
    const closed = [Promise.withResolvers<string>(), Promise.withResolvers<string>()];
    const a = linkOverPort(port1, { message() {}, closed: closed[0]!.resolve });
    linkOverPort(port2, {
      message(message) {
        if (received.push(message) === 3) all.resolve();
      },
      closed: closed[1]!.resolve,
    });
    const page = new Uint8Array(1_000_000);
    const messages = [{ id: 1n, data: page.subarray(5, 8) }, 'two', [null, 3]];
    for (const message of messages) a.send(message);
    expect(a.bufferedBytes()).toBeGreaterThan(0);
    expect(a.bufferedBytes()).toBeLessThan(1000);
    await all.promise;
    expect(received).toEqual(messages);
    expect((received[0] as { data: Uint8Array }).data.buffer.byteLength).toBeLessThan(1000);
    while (a.bufferedBytes() > 0) await new Promise(setImmediate);
    a.close();
    expect(await closed[0]!.promise).toBe('closed by this side');
    expect(await closed[1]!.promise).toBe('the other thread closed the link');
  });

  it('deliver the messages of one iteration together, also just before they close', async () => {
    const { port1, port2 } = new MessageChannel();
    const log = [];
    const closed = Promise.withResolvers();
    const link = linkOverPort(port1, { message() {}, closed() {} });
    linkOverPort(port2, {
      message(message) {
        if (log.push(message) === 1) queueMicrotask(() => log.push('microtask'));
      },
      closed: closed.resolve,
    });
    link.send('one');
    await Promise.resolve();
    link.send('two');
    link.close();
    await closed.promise;
    expect(log).toEqual(['one', 'two', 'microtask']);
  });
});

describe('locks', () => {
  const { disk } = createOsPlatform({ hostname: 'test' });

  it('name the process that holds them', async () => {
    const directory = await mkdtemp(`${root}/lock-`);
    const lock = await disk.lock(directory);
    await expect(disk.lock(directory)).rejects.toThrow(`${directory} is in use by process ${process.pid}`);
    await lock.release();
    await (await disk.lock(directory)).release();
    expect(await readdir(directory)).toEqual(['LOCK.2']);
  });

  it('are granted to exactly one of many concurrent callers', async () => {
    const directory = await mkdtemp(`${root}/lock-`);
    await writeFile(`${directory}/LOCK.11`, `${process.pid} 123\n`);
    const results = await Promise.allSettled(Array.from({ length: 8 }, () => disk.lock(directory)));
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(1);
    for (const result of results) {
      if (result.status === 'rejected') expect(result.reason).toMatchObject({ code: 'ELOCKED' });
    }
    expect(await readdir(directory)).toEqual(['LOCK.12']);
  });

  it('of a dead process are taken over, even if its PID was reused', async () => {
    const directory = await mkdtemp(`${root}/lock-`);
    const child = spawn('true');
    await new Promise((resolve) => child.once('close', resolve));
    await writeFile(`${directory}/LOCK.9`, `${child.pid} 123\n`);
    await (await disk.lock(directory)).release();
    await writeFile(`${directory}/LOCK.11`, `${process.pid} 123\n`);
    const lock = await disk.lock(directory);
    expect(await readFile(`${directory}/LOCK.12`, 'utf8')).toMatch(
      new RegExp(`^${process.pid} [1-9]\\d*\\n$`),
    );
    expect(await readdir(directory)).toEqual(['LOCK.12']);
    await lock.release();
  });

  it('in an unknown format are left unchanged', async () => {
    const directory = await mkdtemp(`${root}/lock-`);
    await writeFile(`${directory}/LOCK.1`, 'something else\n');
    await expect(disk.lock(directory)).rejects.toMatchObject({ code: 'ELOCKED' });
    expect(await readFile(`${directory}/LOCK.1`, 'utf8')).toBe('something else\n');
  });
});

describe('processes', () => {
  const { processes } = createOsPlatform({ hostname: 'test' });
  const spawnShell = (script: string, output: (text: string) => void = () => {}) =>
    processes.spawn({
      command: ['sh', '-c', script],
      environment: { PATH: '/usr/bin:/bin' },
      workingDirectory: root,
      output: (_stream, bytes) => output(decodeUtf8(bytes)),
    });

  it('exit even if a grandchild keeps their output open', async () => {
    const started = performance.now();
    const child = await spawnShell('sleep 20 & exit 4');
    expect(await child.exited).toEqual({ exitCode: 4 });
    expect(performance.now() - started).toBeLessThan(5_000);
    process.kill(-child.pid, 'SIGKILL');
  });

  it('are killed together with their whole process group', async () => {
    let text = '';
    const printed = Promise.withResolvers<void>();
    const child = await spawnShell('sleep 30 & echo $!; wait', (more) => {
      text += more;
      if (text.endsWith('\n')) printed.resolve();
    });
    await printed.promise;
    const grandchild = Number(text);
    expect(await processes.isAlive(grandchild, '')).toBe(true);
    child.signal('SIGKILL');
    await child.exited;
    for (let i = 0; i < 200 && (await processes.isAlive(grandchild, '')); i++)
      await new Promise(setImmediate);
    expect(await processes.isAlive(grandchild, '')).toBe(false);
  });

  it('are looked up on the given PATH, not on ours', async () => {
    const spec = { environment: { PATH: root }, workingDirectory: root, output() {} };
    await expect(processes.spawn({ ...spec, command: ['true'] })).rejects.toThrow(
      `no such program on PATH "${root}"`,
    );
    await writeFile(`${root}/mine`, '#!/bin/sh\nexit 7\n', { mode: 0o755 });
    expect(await (await processes.spawn({ ...spec, command: ['mine'] })).exited).toEqual({ exitCode: 7 });
  });

  it('require an existing working directory and an executable program', async () => {
    await writeFile(`${root}/plain`, 'text', { mode: 0o644 });
    const spec = { environment: { PATH: '/usr/bin:/bin' }, workingDirectory: root, output() {} };
    await expect(processes.spawn({ ...spec, command: [`${root}/plain`] })).rejects.toMatchObject({
      name: 'ProcessError',
      code: 'EACCES',
    });
    const elsewhere = processes.spawn({ ...spec, command: ['true'], workingDirectory: `${root}/none` });
    await expect(elsewhere).rejects.toThrow(`working directory ${root}/none does not exist`);
  });
});

describe('the console logger', () => {
  it('writes text or JSON lines with fields, at or above its level', () => {
    const lines: string[] = [];
    const write = (line: string): void => void lines.push(line);
    const text = new ConsoleLogger({ write }).with({ host: 'a', none: undefined });
    text.debug('not written');
    text.info('Member joined', { member: 'b2', note: 'two words', count: 3 });
    expect(lines[0]).toMatch(
      /^\d{4}-\d\d-\d\dT[\d:.]+Z info {2}Member joined host=a member=b2 note="two words" count=3\n$/,
    );
    new ConsoleLogger({ write, format: 'json', level: 'error' })
      .with({ host: 'a' })
      .error('Disk failed', { code: null });
    expect(JSON.parse(lines[1]!)).toMatchObject({
      level: 'error',
      message: 'Disk failed',
      host: 'a',
      code: null,
    });
    expect(lines).toHaveLength(2);
  });
});
