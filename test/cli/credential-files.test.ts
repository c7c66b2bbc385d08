/** Replaces credential files behind real listeners and clients, which are configured from the components' flags. */
// oxlint-disable-next-line import/no-unassigned-import -- imported for what it adds to Reflect
import '../../src/platform/os/crypto/reflect-metadata.ts';

import { PemConverter, X509Certificate, X509CrlGenerator } from '@peculiar/x509';
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { postToWebhook } from '../../src/apiserver/webhook.ts';
import { emptyBytes } from '../../src/base/bytes.ts';
import { reloadNow } from '../../src/base/reloadable.ts';
import { readAuthentication } from '../../src/cli/flags/apiserver/authentication.ts';
import { readKubeletTls, readServingTls, readStoreTls } from '../../src/cli/flags/apiserver/tls.ts';
import { readClientTls, readPeerTls } from '../../src/cli/flags/etcd/tls.ts';
import { readWebhook } from '../../src/cli/flags/webhook-config.ts';
import { readRegistriesFile } from '../../src/host/files/registries-file.ts';
import { reloadCertificates, watchCertificate } from '../../src/host/pki/certificates.ts';
import { writeContainerdHosts } from '../../src/host/runtime/containerd-hosts.ts';
import { SinkLogger } from '../../src/platform/logger.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-credentials-'));
const streamEvents = { data() {}, drained() {}, ended() {}, closed() {} };
const anyPort = { host: '127.0.0.1', port: 0 };
let authority, first, second, alice, bob, foreign, directory;
/** The problems that were logged, and the users of the requests that reached a handler. */
let problems, users;

const logger = new SinkLogger({
  isEnabled: (level) => level === 'warn',
  write: (_level, _message, { problem }) => problems.push(problem),
});
const platformWith = (tls?) => createOsPlatform({ hostname: 'test', logger, tls });
const pathOf = (name: string) => join(directory, name);
const poll = () => vi.advanceTimersByTime(2000);

const issue = (ca, commonName) =>
  issueCertificate(ca, { commonName, organizations: [], hosts: ['127.0.0.1'] });

beforeAll(async () => {
  authority = await createAuthority(join(root, 'ca'));
  [first, second, alice, bob] = await Promise.all(
    ['first', 'second', 'alice', 'bob'].map((name) => issue(authority, name)),
  );
  foreign = await issue(await createAuthority(join(root, 'other'), 'other'), 'foreign');
});
beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  directory = mkdtempSync(join(root, 'case-'));
  [problems, users] = [[], []];
  write({ ...first, crl: await crlOf() });
});
afterEach(() => void vi.useRealTimers());
afterAll(() => rmSync(root, { recursive: true }));

function write(files: object, prefix = ''): void {
  for (const [name, contents] of Object.entries(files)) {
    mkdirSync(dirname(pathOf(prefix + name)), { recursive: true });
    writeFileSync(pathOf(prefix + name), contents);
  }
}

/** Returns a list in DER. It is overdue, which must not matter. */
async function crlOf(...revoked): Promise<Buffer> {
  const { rawData } = await X509CrlGenerator.create({
    issuer: authority.certificate.subject,
    thisUpdate: new Date(Date.now() - 120_000),
    nextUpdate: new Date(Date.now() - 60_000),
    entries: revoked.map(({ cert }) => ({ serialNumber: new X509Certificate(cert).serialNumber })),
    signingAlgorithm: { name: 'ECDSA', hash: 'SHA-256' },
    signingKey: authority.key,
  });
  return Buffer.from(rawData);
}

/** Returns flags that name the files `cert`, `key`, `ca` and `crl`, in that order. */
function flagsOf(names: string, prefix = '') {
  const files = ['cert', 'key', 'ca', 'crl'];
  return Object.fromEntries(names.split(' ').map((flag, i) => [flag, pathOf(prefix + files[i])]));
}

async function serve(tls, platform = platformWith()) {
  const handle = async ({ identity }) => {
    users.push(identity?.user);
    return { status: 200, headers: {}, body: emptyBytes };
  };
  const http2 = ({ identity }) => {
    users.push(identity?.user);
    return streamEvents;
  };
  const listener = await platform.network.http.serve(anyPort, handle, { tls, http2 });
  onTestFinished(() => listener.close());
  return listener.address;
}

/** Sends a request on a new connection, which stays open. `server` is undefined if there was no response. */
async function visit(address, options) {
  const socket = connect({ ...address, ...options, rejectUnauthorized: false });
  let session;
  socket.on('session', (each) => (session = each)).on('error', () => {});
  socket.write('GET / HTTP/1.1\r\nhost: test\r\n\r\n');
  const closed = new Promise((resolve) => socket.once('close', () => resolve(undefined)));
  const responded = once(socket, 'data').then(
    () => socket.getPeerCertificate().subject?.CN ?? 'resumed',
    () => undefined,
  );
  return { server: await Promise.race([responded, closed]), session, closed };
}

const serverSeenBy = async (address, client) => (await visit(address, client)).server;
const peerTls = (prefix?) =>
  readPeerTls(flagsOf('peer-cert-file peer-key-file peer-trusted-ca-file peer-crl-file', prefix), '', []);
const linkEvents = { message() {}, closed() {} };

async function listenForLinks(tls) {
  const listener = await platformWith(tls).network.links.listen(anyPort, ({ identity }) => {
    users.push(identity.user);
    return linkEvents;
  });
  onTestFinished(() => listener.close());
  return listener.address;
}

const etcdListeners = {
  async client(prefix?) {
    const flags = flagsOf('cert-file key-file trusted-ca-file client-crl-file', prefix);
    return serve(await readClientTls({ ...flags, 'client-cert-auth': true }, '', []));
  },
  peer: async (prefix?) => listenForLinks(await peerTls(prefix)),
};

describe.each(Object.entries(etcdListeners))("etcd's %s listener", (_, listen) => {
  it('presents a new certificate once the pair is complete, and logs each problem once', async () => {
    const address = await listen();
    for (const cert of ['', second.cert.slice(0, 200), second.cert]) {
      write({ cert });
      expect(await serverSeenBy(address, alice)).toBe('first');
    }
    rmSync(pathOf('key'));
    expect(await serverSeenBy(address, alice)).toBe('first');
    write({ next: second.key });
    renameSync(pathOf('next'), pathOf('key'));
    expect(await serverSeenBy(address, alice)).toBe('second');
    expect(problems).toEqual(
      [/empty or incomplete/, /invalid --.*key-file/, /failed to read/].map((each) =>
        expect.stringMatching(each),
      ),
    );
  });

  it('follows the swap of a link to the directory', async () => {
    symlinkSync('.', pathOf('data'));
    const address = await listen('data/');
    write({ ...second, crl: await crlOf() }, 'new/');
    symlinkSync('new', pathOf('link'));
    renameSync(pathOf('link'), pathOf('data'));
    expect(await serverSeenBy(address, alice)).toBe('second');
  });

  it.each(['DER', 'PEM'])('disconnects and rejects a client that a %s list revokes', async (format) => {
    const address = await listen();
    const { server, session, closed } = await visit(address, alice);
    expect(server).toBe('first');
    const list = await crlOf(second, alice);
    // A broken key must not delay a revocation.
    write({
      key: 'broken',
      crl: format === 'DER' ? list : PemConverter.encode([await crlOf(), list], 'X509 CRL'),
    });
    users = [];
    expect(await serverSeenBy(address, { ...alice, session })).toBeUndefined();
    expect(await serverSeenBy(address, { ...alice, maxVersion: 'TLSv1.2' })).toBeUndefined();
    expect(await serverSeenBy(address, { ...alice, ALPNProtocols: ['h2', 'http/1.1'] })).toBeUndefined();
    await closed;
    write({ crl: list.subarray(0, -1) });
    expect(await serverSeenBy(address, alice)).toBeUndefined();
    expect(users).toEqual([]);
    expect(await serverSeenBy(address, bob)).toBe('first');
    write({ crl: await crlOf() });
    expect(await serverSeenBy(address, alice)).toBe('first');
  });
});

it('etcd keeps serving after it has rejected a client for its host name or its serial number', async () => {
  const allowed = await issueCertificate(authority, {
    commonName: 'allowed',
    organizations: [],
    hosts: ['a.test'],
  });
  write({ crl: await crlOf(bob) });
  const files = flagsOf('cert-file key-file trusted-ca-file client-crl-file');
  const flags = { ...files, 'client-cert-auth': true, 'client-cert-allowed-hostname': 'b.test,a.test' };
  const address = await serve(await readClientTls(flags, '', []));
  for (const client of [alice, bob, { ...alice, ALPNProtocols: ['h2'] }, allowed])
    await visit(address, client);
  expect(users).toEqual(['allowed']);
});

it('etcd connects to a peer with its new certificate, and leaves a revoked peer', async () => {
  const address = await listenForLinks(bob);
  const { links } = platformWith(await peerTls()).network;
  const closed = vi.fn();
  await links.connect(address, { ...linkEvents, closed });
  write(second);
  await links.connect(address, linkEvents);
  expect(users).toEqual(['first', 'second']);
  write({ crl: await crlOf(bob) });
  await expect(links.connect(address, linkEvents)).rejects.toThrow('has been revoked');
  await vi.waitFor(() => expect(closed).toHaveBeenCalled());
});

describe('the API server', () => {
  it('stops trusting a removed client CA, also in open connections and resumed sessions', async () => {
    const address = await serve(
      await readServingTls(flagsOf('tls-cert-file tls-private-key-file client-ca-file'), [], anyPort),
    );
    const { session, closed } = await visit(address, alice);
    for (const ca of ['', 'garbage', `${foreign.ca}\n${alice.ca.slice(0, 100)}`]) {
      write({ ca });
      await visit(address, alice);
    }
    write({ ...second, ca: foreign.ca });
    expect(await serverSeenBy(address, { ...alice, session })).toBe('second');
    await closed;
    await visit(address, foreign);
    expect(users).toEqual(['alice', 'alice', 'alice', 'alice', undefined, 'foreign']);
  });

  it('uses new certificates and CAs for kubelets, etcd and webhooks', async () => {
    const address = await serve({ ...foreign, clientCertificates: 'required' });
    const cluster = { server: `https://127.0.0.1:${address.port}`, 'certificate-authority': 'ca' };
    const user = { 'client-certificate': 'cert', 'client-key': 'key' };
    write({ config: JSON.stringify({ clusters: [{ name: 'c', cluster }], users: [{ name: 'u', user }] }) });
    const webhook = readWebhook('webhook', pathOf('config'));
    const tls = readStoreTls(flagsOf('etcd-certfile etcd-keyfile etcd-cafile'));
    const platform = platformWith(
      readKubeletTls(flagsOf('kubelet-client-certificate kubelet-client-key kubelet-certificate-authority')),
    );
    const { http, streams } = platform.network;
    const calls = [
      () =>
        http.request(address, { method: 'GET', path: '/', headers: {}, body: emptyBytes }, { tls: 'mutual' }),
      () => postToWebhook(platform, webhook, '{}'),
      async () =>
        (await streams.connect(address, streamEvents, { tls })).write(Buffer.from('GET / HTTP/1.0\r\n\r\n')),
    ];
    await expect(calls[0]()).rejects.toMatchObject({ code: 'EUNTRUSTED' });
    write(foreign);
    poll();
    for (const call of calls) await call();
    await vi.waitFor(() => expect(users).toEqual(['foreign', 'foreign', 'foreign']));
  });

  it('reloads its issuers, unless the file is invalid or changes anonymous access', () => {
    const configure = (fields) =>
      write({
        config: JSON.stringify({
          apiVersion: 'apiserver.config.k8s.io/v1',
          kind: 'AuthenticationConfiguration',
          ...fields,
        }),
      });
    configure({});
    platformWith();
    const { openId } = readAuthentication({ 'authentication-config': pathOf('config') }, []);
    const issuer = { url: 'https://issuer.test', audiences: ['a'] };
    const jwt = [{ issuer, claimMappings: { username: { claim: 'sub', prefix: '' } } }];
    for (const fields of [{ jwt }, { jwt: [{}] }, { anonymous: { enabled: false } }]) {
      configure(fields);
      expect(reloadNow(openId).issuers).toMatchObject([issuer]);
    }
    expect(problems).toEqual([
      expect.stringContaining('jwt[0]'),
      expect.stringContaining('requires a restart'),
    ]);
  });
});

it('a host presents its renewed certificate, and reports one that it cannot load', async () => {
  write({ 'ca.crt': first.ca, 'host.crt': first.cert, 'host.key': first.key });
  const address = await serve('mutual', platformWith(watchCertificate('test', directory)));
  write({ 'serving.crt': second.cert, 'serving.key': first.key });
  await expect(reloadCertificates(directory)).rejects.toThrow('serving.key does not match');
  expect(await serverSeenBy(address, alice)).toBe('first');
  write({ 'serving.key': second.key });
  expect(await serverSeenBy(address, alice)).toBe('second');
});

it("containerd receives a registry's new certificates", async () => {
  write({ config: 'configs: { registry.test: { tls: { ca_file: ca, cert_file: cert, key_file: key } } }' });
  writeContainerdHosts(pathOf('hosts'), await readRegistriesFile(pathOf('config')));
  write(foreign);
  poll();
  expect(readFileSync(pathOf('hosts/registry.test/0-ca.pem'), 'utf8')).toBe(foreign.ca);
  expect(readFileSync(pathOf('hosts/registry.test/0-client.pem'), 'utf8')).toContain(foreign.key);
});
