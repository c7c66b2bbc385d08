import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';

import { decodeUtf8, emptyBytes } from '../../src/base/bytes.ts';
import { readAll } from '../../src/client/server-pool.ts';
import type { HttpRequestOptions } from '../../src/platform/http.ts';
import type { TlsMaterial } from '../../src/platform/network.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { OsHttp } from '../../src/platform/os/http/os-http.ts';
import { excludeFromProxy, selectProxy } from '../../src/platform/os/http/proxy-selection.ts';
import { listen, serve, startProxy, startSocksProxy, type Handler } from './outbound-servers.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-test-'));
const name = 'outside.test';
const system = { ca: '', serverName: name };
const echo: Handler = ({ url, headers }, response) =>
  response.end(`${url} ${headers['proxy-authorization'] ?? ''}`.trim());
let own: TlsMaterial;
let other: TlsMaterial;
let http: OsHttp;

beforeAll(async () => {
  const subject = { commonName: 'server', organizations: ['nodes'], hosts: [name, '127.0.0.1'] };
  own = await issueCertificate(await createAuthority(`${directory}/own`), subject);
  other = await issueCertificate(await createAuthority(`${directory}/other`, 'other'), subject);
});
beforeEach(() => {
  http = new OsHttp(own);
  vi.stubEnv('SSL_CERT_FILE', `${directory}/own/ca.crt`).stubEnv('SSL_CERT_DIR', `${directory}/missing`);
  vi.stubEnv('NO_PROXY', '').stubEnv('no_proxy', '');
});
afterEach(() => void vi.unstubAllEnvs());
afterAll(() => rmSync(directory, { recursive: true }));

async function get(host: string, port: number, options: HttpRequestOptions): Promise<string> {
  const request = { method: 'GET', path: '/a?b', headers: {}, body: emptyBytes };
  return decodeUtf8(await readAll(await http.request({ host, port }, request, options)));
}

describe('the system trust store', () => {
  it('verifies servers if no CA is given, or in addition to one', async () => {
    const port = await serve(echo, own);
    expect(await get('127.0.0.1', port, { tls: system })).toBe('/a?b');
    const tls = { ca: other.ca, serverName: name };
    await expect(get('127.0.0.1', port, { tls })).rejects.toMatchObject({ code: 'EUNTRUSTED' });
    expect(await get('127.0.0.1', port, { tls: { ...tls, trustsSystem: true } })).toBe('/a?b');
  });

  it('includes a CA that is added to its directory later', async () => {
    const certs = join(directory, 'certs');
    mkdirSync(join(certs, 'subdirectory'), { recursive: true });
    utimesSync(certs, 0, 0);
    vi.stubEnv('SSL_CERT_DIR', certs);
    const port = await serve(echo, other);
    await expect(get('127.0.0.1', port, { tls: system })).rejects.toThrow('certificate rejected');
    writeFileSync(join(certs, 'corporate.pem'), other.ca);
    expect(await get('127.0.0.1', port, { tls: system })).toBe('/a?b');
  });
});

describe('TLS to an external server', () => {
  it.each([false, true])('checks the server name and group (shared connection: %s)', async (isShared) => {
    const port = await serve(echo, { ...own, maxVersion: 'TLSv1.2' });
    expect(await get('127.0.0.1', port, { tls: system, isShared })).toBe('/a?b');
    for (const wrong of [
      { serverName: 'x.test' },
      { serverName: '192.0.2.1' },
      { rejectedServerGroup: 'nodes' },
    ])
      await expect(get('127.0.0.1', port, { tls: { ...system, ...wrong }, isShared })).rejects.toMatchObject({
        code: 'EUNTRUSTED',
      });
  });

  it('accepts a trusted certificate that is not a root, as Go does', async () => {
    const tls = { ca: other.cert, serverName: name };
    expect(await get('127.0.0.1', await serve(echo, { cert: other.cert, key: other.key }), { tls })).toBe(
      '/a?b',
    );
    await expect(get('127.0.0.1', await serve(echo, own), { tls })).rejects.toMatchObject({
      code: 'EUNTRUSTED',
    });
  });

  it('reports a server without TLS as such', async () => {
    await expect(get('127.0.0.1', await serve(echo), { tls: system })).rejects.toMatchObject({
      code: 'ENOTLS',
      message: expect.stringContaining('does not use TLS'),
    });
  });

  it('reports an invalid client key as a network error', async () => {
    const tls = { ...system, client: { cert: own.cert, key: 'junk' } };
    await expect(get('127.0.0.1', await serve(echo, own), { tls })).rejects.toMatchObject({
      name: 'NetworkError',
    });
  });
});

describe('a proxy', () => {
  it.each(['http', 'https'])('of the scheme %s tunnels TLS and forwards plain HTTP', async (scheme) => {
    const { address, seen } = await startProxy({ login: 'me:p@ss', ...(scheme === 'https' && { tls: own }) });
    for (const variable of ['HTTPS_PROXY', 'HTTP_PROXY'])
      vi.stubEnv(variable, `${scheme}://me:p%40ss@${address}`);
    const [secure, plain] = [await serve(echo, own), await serve(echo)];
    for (let i = 0; i < 2; i++)
      expect(await get(name, secure, { tls: system, proxy: 'environment' })).toBe('/a?b');
    expect(await get(name, plain, { tls: 'none', proxy: 'environment' })).toBe('/a?b');
    expect(seen).toEqual([`CONNECT ${name}:${secure}`, `GET http://${name}:${plain}/a?b`]);
  });

  it('may use SOCKS5', async () => {
    const { address, seen } = await startSocksProxy();
    const [secure, plain] = [await serve(echo, own), await serve(echo)];
    expect(await get(name, secure, { tls: system, proxy: `socks5://${address}` })).toBe('/a?b');
    expect(await get(name, plain, { tls: 'none', proxy: `socks5://${address}` })).toBe('/a?b');
    expect(seen).toEqual([`${name}:${secure}`, `${name}:${plain}`]);
  });

  it('does not weaken the verification of the server', async () => {
    const proxy = `http://${(await startProxy()).address}`;
    await expect(get(name, await serve(echo, other), { tls: system, proxy })).rejects.toMatchObject({
      code: 'EUNTRUSTED',
    });
  });

  it('is named in errors, without its password', async () => {
    const { address } = await startProxy({ login: 'me:right' });
    await expect(get(name, 443, { tls: system, proxy: `http://me:wrong@${address}` })).rejects.toHaveProperty(
      'message',
      `connection to ${name}:443 through the proxy ${address} failed: the proxy returned status 407 Proxy Authentication Required`,
    );
    await expect(get(name, 443, { tls: system, proxy: `ftp://me:wrong@${address}` })).rejects.toThrow(
      `invalid proxy URL "ftp://***@${address}"`,
    );
  });

  it('that never responds causes a timeout', async () => {
    const proxy = `http://127.0.0.1:${await listen(createServer())}`;
    await expect(get(name, 443, { tls: system, proxy, timeoutMillis: 20 })).rejects.toMatchObject({
      code: 'ETIMEDOUT',
    });
  });

  it('is never used for the servers of the cluster', async () => {
    const { address, seen } = await startProxy();
    expect(await get('127.0.0.1', await serve(echo, own), { tls: 'mutual', proxy: address })).toBe('/a?b');
    expect(seen).toEqual([]);
  });
});

describe('selectProxy', () => {
  const options = { tls: system, proxy: 'environment' };

  it.each([
    ['', 'example.com', true],
    ['', 'localhost', false],
    ['', '127.3.0.1', false],
    ['', '::1', false],
    ['', 'registry.default.svc', false],
    ['', 'registry.default.svc.cluster.local', false],
    ['*', 'example.com', false],
    ['example.com', 'example.com', false],
    ['other.org, EXAMPLE.com', 'a.example.com', false],
    ['example.com', 'notexample.com', true],
    ['.example.com', 'example.com', true],
    ['*.example.com', 'a.example.com', false],
    ['example.com:443', 'example.com', false],
    ['example.com:5000', 'example.com', true],
    ['10.0.0.0/8', '10.1.2.3', false],
    ['10.0.0.0/8,10.0.0.0/99', '11.1.2.3', true],
    ['2.3', '10.1.2.3', true],
    ['fd00::/8', 'fd00::1', false],
    ['[fd00:0::1]:443', 'fd00::1', false],
  ])('with no_proxy=%s, uses the proxy for %s: %s', (no_proxy, host, isUsed) => {
    const proxy = selectProxy({ host, port: 443 }, options, { https_proxy: 'proxy:3128', no_proxy });
    expect(proxy?.href).toBe(isUsed ? 'http://proxy:3128/' : undefined);
  });

  it('uses the variable of the scheme, and only if the request allows it', () => {
    const address = { host: name, port: 443 };
    expect(selectProxy(address, options, { HTTP_PROXY: 'proxy' })).toBeUndefined();
    expect(selectProxy(address, { tls: system }, { HTTPS_PROXY: 'proxy' })).toBeUndefined();
  });

  it("leaves out the cluster's networks", () => {
    const select = () => selectProxy({ host: '10.96.3.4', port: 443 }, options, { HTTPS_PROXY: 'proxy' });
    expect(select()).toBeDefined();
    excludeFromProxy(['10.96.0.0/16']);
    expect(select()).toBeUndefined();
  });
});
