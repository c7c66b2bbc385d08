/** Each case has an expected result, which drydock must produce and which kubectl confirms. */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { stringify } from 'yaml';

import { postToWebhook } from '../../src/apiserver/webhook.ts';
import { readWebhook } from '../../src/cli/flags/webhook-config.ts';
import { namespaces } from '../../src/client/resources.ts';
import { connectAsAdministrator, requestJson } from '../../src/host/admin/administrator.ts';
import { connect } from '../../src/host/api-connection.ts';
import { loadKubeconfig } from '../../src/host/files/kubeconfig-file.ts';
import { ConsoleLogger } from '../../src/platform/os/console-logger.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import { listen, serve, startProxy, startSocksProxy } from '../platform/outbound-servers.ts';
import { silent } from '../kubelet/worlds.ts';
import { requires } from '../requirements.ts';
import { findTool } from '../tools.ts';
import { selectKubeconfig } from '../../src/host/kubeconfig/select-cluster.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-test-'));
const logger = new ConsoleLogger({ level: 'error' });
const execVersion = 'client.authentication.k8s.io/v1';
let serving, alice, directory, port, proxy, socks;
/** The requests that the API server received, without their empty fields. */
let seen;
/** Returns the status and headers of the next response. */
let respond;

beforeAll(async () => {
  const authority = await createAuthority(join(root, 'ca'));
  serving = await issueCertificate(authority, {
    commonName: 'api',
    organizations: [],
    hosts: ['127.0.0.1', 'api.test'],
  });
  alice = await issueCertificate(authority, { commonName: 'alice', organizations: [], hosts: [] });
});
afterAll(() => rmSync(root, { recursive: true }));
afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
  vi.restoreAllMocks();
});

function record({ url, headersDistinct, socket }, response) {
  const headers = Object.entries(headersDistinct).filter(([name]) =>
    /^(authorization|impersonate)/.test(name),
  );
  const user = socket.getPeerCertificate?.().subject?.CN;
  seen.push({
    path: url.split('?')[0],
    ...(user && { user }),
    ...(socket.servername && { serverName: socket.servername }),
    ...Object.fromEntries(headers.map(([name, values]) => [name, values.join('|')])),
  });
  const [status, more] = respond();
  response.writeHead(status, { 'content-type': 'application/json', ...more }).end('{"gitVersion":"v1.32.0"}');
}

beforeEach(async () => {
  directory = mkdtempSync(join(root, 'case-'));
  // The data directory of a user other than root is below $XDG_DATA_HOME.
  vi.spyOn(process, 'getuid').mockReturnValue(1000);
  vi.stubEnv('XDG_DATA_HOME', directory);
  seen = [];
  respond = () => [200];
  port = await serve(record, {
    ...serving,
    requestCert: true,
    rejectUnauthorized: false,
    maxVersion: 'TLSv1.2',
  });
  [proxy, socks] = [await startProxy(), await startSocksProxy()];
  const cleared = [
    'KUBECONFIG',
    'KUBERNETES_SERVICE_HOST',
    'HTTPS_PROXY',
    'https_proxy',
    'NO_PROXY',
    'no_proxy',
  ];
  for (const name of cleared) vi.stubEnv(name, '');
  vi.stubEnv('HOME', directory);
  // No case may reach this cluster by accident.
  write('.kube/config', config({ token: 'home' }));
});

function write(name: string, content: string | Buffer | object): string {
  const path = join(directory, name);
  mkdirSync(dirname(path), { recursive: true });
  const isText = typeof content === 'string' || Buffer.isBuffer(content);
  writeFileSync(path, isText ? content : stringify(content), { mode: 0o700 });
  return path;
}

function config(user: object, cluster: object = {}) {
  const access = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': btoa(serving.ca) };
  return {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'main',
    contexts: [{ name: 'main', context: { cluster: 'c', user: 'u' } }],
    clusters: [{ name: 'c', cluster: { ...access, ...cluster } }],
    users: [{ name: 'u', user }],
  };
}

const file = (content: string | Buffer | object) => ({ kubeconfig: write('dir/config', content) });
const withUser = (user: object, cluster?: object) => file(config(user, cluster));
const withCluster = (cluster: object) => withUser({ token: 't' }, cluster);
const noCa = { 'certificate-authority-data': undefined };
const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const credential = (status: object) =>
  JSON.stringify({ kind: 'ExecCredential', apiVersion: execVersion, status });

function listed(...contents: (object | string | undefined)[]) {
  const paths = contents.map((each, i) =>
    each === undefined ? join(directory, 'missing') : write(`${i}/config`, each),
  );
  vi.stubEnv('KUBECONFIG', paths.join(':'));
  return {};
}

function withPlugin(script: string, more: object = {}, user: object = {}) {
  write('dir/bin/plugin', `#!/bin/sh\n${script}\n`);
  const exec = { apiVersion: execVersion, command: 'bin/plugin', interactiveMode: 'Never', ...more };
  return withUser({ exec, ...user });
}

const second = () => ({
  ...config({ token: 'second' }),
  'current-context': 'other',
  contexts: [{ name: 'other', context: { cluster: 'c', user: 'v' } }],
  users: [...config({ token: 'second' }).users, { name: 'v', user: { token: 'other' } }],
});

/** Each case returns the flags. The second item is the expected request. */
const accepted: Record<string, [() => object | Promise<object>, object]> = {
  '~/.kube/config': [() => ({}), bearer('home')],
  'a list, in which the first value wins': [
    () => listed(undefined, '', config({ token: 'first' }), second()),
    bearer('first'),
  ],
  'a list with --context': [() => ({ ...listed(config({}), second()), context: 'other' }), bearer('other')],
  'a list with paths relative to each file': [
    () => {
      write('1/token', 'beside\n');
      return listed({ 'current-context': 'main' }, config({ tokenFile: 'token' }));
    },
    bearer('beside'),
  ],
  '--kubeconfig, which overrides the list': [
    () => ({ ...listed(second()), ...withUser({ token: 'flag' }) }),
    bearer('flag'),
  ],
  'relative certificate files': [
    () => {
      for (const [name, pem] of Object.entries(alice)) write(`pki/${name}`, pem);
      return withUser(
        { 'client-certificate': '../pki/cert', 'client-key': '../pki/key', exec: null },
        { ...noCa, 'certificate-authority': '../pki/ca' },
      );
    },
    { user: 'alice' },
  ],
  'a username and password': [
    () => withUser({ username: 'a', password: 'b' }),
    { authorization: `Basic ${btoa('a:b')}` },
  ],
  JSON: [() => file(JSON.stringify(config({ token: 't' }), undefined, '\t')), bearer('t')],
  'UTF-16 with CRLF': [
    () => file(Buffer.from(`\ufeff${stringify(config({ token: 't' })).replaceAll('\n', '\r\n')}`, 'utf16le')),
    bearer('t'),
  ],
  'a path prefix': [
    () => withUser({ token: 't' }, { server: `https://127.0.0.1:${port}/k8s/clusters/c-1/` }),
    { ...bearer('t'), path: '/k8s/clusters/c-1/version' },
  ],
  'tls-server-name': [
    () => withCluster({ 'tls-server-name': 'api.test' }),
    { ...bearer('t'), serverName: 'api.test' },
  ],
  'insecure-skip-tls-verify': [() => withCluster({ ...noCa, 'insecure-skip-tls-verify': true }), bearer('t')],
  'the system trust store': [
    () => {
      vi.stubEnv('SSL_CERT_FILE', write('roots.pem', serving.ca));
      return withCluster(noCa);
    },
    bearer('t'),
  ],
  'proxy-url': [
    () => withCluster({ server: `https://api.test:${port}`, 'proxy-url': `http://${proxy.address}` }),
    { ...bearer('t'), serverName: 'api.test' },
  ],
  'a SOCKS5 proxy-url': [
    () => withCluster({ server: `https://api.test:${port}`, 'proxy-url': `socks5://${socks.address}` }),
    { ...bearer('t'), serverName: 'api.test' },
  ],
  HTTPS_PROXY: [
    () => {
      vi.stubEnv('HTTPS_PROXY', proxy.address);
      return withCluster({ server: `https://api.test:${port}` });
    },
    { ...bearer('t'), serverName: 'api.test' },
  ],
  'plain HTTP, which gets no credentials': [
    async () => withCluster({ server: `http://127.0.0.1:${await serve(record)}` }),
    {},
  ],
  impersonation: [
    () =>
      withUser({
        token: 't',
        as: 'bob',
        'as-uid': '7',
        'as-groups': ['a', 'b'],
        'as-user-extra': { 'x.io/y': ['1', '2'] },
      }),
    {
      ...bearer('t'),
      'impersonate-user': 'bob',
      'impersonate-uid': '7',
      'impersonate-group': 'a|b',
      'impersonate-extra-x.io%2fy': '1|2',
    },
  ],
  'a plugin with arguments, variables and cluster information': [
    () =>
      withPlugin(
        `case "$KUBERNETES_EXEC_INFO" in *'"server":"https://127.0.0.1:'*'"interactive":false'*) printf '${credential({ token: '%s' })}' "$1-$A";; esac`,
        { args: ['arg'], env: [{ name: 'A', value: 'env' }], provideClusterInfo: true },
      ),
    bearer('arg-env'),
  ],
  'a plugin that returns a certificate': [
    () =>
      withPlugin(
        `cat ${write('out', credential({ clientCertificateData: alice.cert, clientKeyData: alice.key }))}`,
      ),
    { user: 'alice' },
  ],
  'a token, which overrides a plugin': [() => withPlugin('exit 1', {}, { token: 't' }), bearer('t')],
};

const rejected: Record<string, [() => object, RegExp]> = {
  'a missing --kubeconfig': [() => ({ kubeconfig: join(directory, 'missing') }), /missing not found/],
  'an unknown --context': [() => ({ context: 'x' }), /context "x" does not exist in .*expected one of main/],
  'an unknown current-context': [
    () => file({ ...config({}), 'current-context': 'x' }),
    /config:3: context "x" does not exist/,
  ],
  'a CA with insecure-skip-tls-verify': [
    () => withCluster({ 'insecure-skip-tls-verify': true }),
    /config:\d+: a CA cannot be combined/,
  ],
  'a wrong tls-server-name': [() => withCluster({ 'tls-server-name': 'x.test' }), /certificate rejected/],
  'a CA that is not PEM': [
    () => withCluster({ 'certificate-authority-data': btoa('x') }),
    /expected certificates in PEM/,
  ],
  'the key of another certificate': [
    () => withUser({ 'client-certificate-data': btoa(alice.cert), 'client-key-data': btoa(serving.key) }),
    /invalid client-key-data/,
  ],
  'a missing tokenFile': [
    () => withUser({ tokenFile: 'x' }),
    /invalid tokenFile: .*dir\/x: it does not exist/,
  ],
  'a duplicate name': [
    () => file({ ...config({}), users: [{ name: 'u' }, { name: 'u' }] }),
    /duplicate user "u"/,
  ],
  'a broken file in a list': [() => listed(config({ token: 't' }), 'a: [\n'), /1\/config:\d: not valid YAML/],
  'groups to impersonate without a user': [
    () => withUser({ token: 't', 'as-groups': ['a'] }),
    /require `as`/,
  ],
  'a failing plugin': [() => withPlugin('exit 3'), /plugin .* exited with code 3/],
  'a missing plugin': [
    () => withPlugin('', { command: 'no-such-plugin', installHint: 'Install it.' }),
    /not found\nInstall it\./,
  ],
  'a plugin of another version': [
    () => withPlugin(`echo '${credential({ token: 't' })}'`, { apiVersion: `${execVersion}beta1` }),
    /did not print an ExecCredential/,
  ],
};

const drydock = async (flags) => requestJson(connectAsAdministrator(flags), 'GET', '/version');
const kubectl = (flags) =>
  promisify(execFile)(findTool('kubectl')!, [
    'version',
    ...Object.entries(flags).map(([name, value]) => `--${name}=${value}`),
  ]);

for (const [name, run, options] of [
  ['drydock', drydock, {}],
  ['kubectl', kubectl, requires('kubectl')],
] as const) {
  describe(name, options, () => {
    it.each(Object.keys(accepted))('reads %s', async (key) => {
      const [prepare, expected] = accepted[key];
      await run(await prepare());
      expect(seen.at(-1)).toEqual({ path: '/version', ...expected });
    });

    it.each(Object.keys(rejected))('rejects %s, and contacts no cluster', async (key) => {
      const [prepare, message] = rejected[key];
      await expect(run(prepare())).rejects.toThrow(name === 'drydock' ? message : 'Command failed');
      expect(seen).toEqual([]);
    });
  });
}

describe('the choice of a cluster', () => {
  // kubectl would try localhost:8080 for most of these, or continue as an anonymous user.
  it.each([
    [() => listed(undefined, undefined), /missing not found: correct or unset \$KUBECONFIG/],
    [() => listed(''), /has no current-context/],
    [
      () => listed({ ...config({}), 'current-context': '' }, { ...second(), 'current-context': '' }),
      /has no current-context.*one of main/,
    ],
    [() => file({ ...config({}), clusters: null }), /cluster "c" does not exist/],
    [() => file({ ...config({}), users: [] }), /user "u" does not exist/],
    [() => ({ kubeconfig: '' }), /invalid --kubeconfig ""/],
    [() => withUser({ 'auth-provider': { name: 'oidc' } }), /auth-provider "oidc" is not supported/],
  ])('never falls back to another (%#)', async (prepare, message) => {
    await expect(drydock(prepare())).rejects.toThrow(message);
    expect(seen).toEqual([]);
  });

  it('is the only context if there is no current-context', async () => {
    await drydock(file({ ...config({ token: 'sole' }), 'current-context': '' }));
    expect(seen.at(-1)).toEqual({ path: '/version', ...bearer('sole') });
  });

  it("prefers this host's server to ~/.kube/config, and reaches it without a proxy", () => {
    write('drydock/server/kubeconfig', config({ token: 'server' }, { server: `https://api.test:${port}` }));
    expect(loadKubeconfig(selectKubeconfig({})!)).not.toHaveProperty('proxy');
    expect(loadKubeconfig(selectKubeconfig({ context: 'main' })!).proxy).toBe('environment');
  });

  it('stays with --data-dir if that has no kubeconfig', () => {
    expect(selectKubeconfig({ dataDir: 'gone' })?.files).toEqual(['gone/kubeconfig']);
  });

  it('uses port 443 for a URL without a port', () => {
    expect(connectAsAdministrator(withCluster({ server: 'https://[fd00::1]' })).server).toEqual({
      host: 'fd00::1',
      port: 443,
    });
  });

  it('gives a component $KUBECONFIG, but not ~/.kube/config', async () => {
    const options = { kubeconfig: '', userAgent: 'test', logger };
    expect(() => connect(options)).toThrow('--kubeconfig is required');
    listed(config({}, { server: 'https://127.0.0.1:1' }), second());
    await connect({ ...options, context: 'other', master: `127.0.0.1:${port}` }).client.read('/version');
    expect(seen).toEqual([{ path: '/version', ...bearer('other') }]);
  });

  it('sends a write to another listed server if the first is silent', async () => {
    const servers = [`https://127.0.0.1:${await listen(createServer())}`, `https://127.0.0.1:${port}`];
    const extensions = [{ name: 'drydock.dev/servers', extension: { servers } }];
    const { client, serverUrl } = connectAsAdministrator(withCluster({ server: servers[0], extensions }));
    await client.resource(namespaces).create({ metadata: { name: 'a' } });
    expect(seen.at(-1).path).toBe('/api/v1/namespaces');
    expect(serverUrl()).toBe(servers[1]);
  });
});

it('a component reads a file without a context', async () => {
  const options = file({ ...config({ token: 't' }), 'current-context': '', contexts: [] });
  await connect({ ...options, userAgent: 'test', logger: silent }).client.read('/version');
  expect(seen).toEqual([{ path: '/version', ...bearer('t') }]);
});

it.each([
  ['a CA and no verification', () => withCluster({ 'insecure-skip-tls-verify': true })],
  ['two CAs', () => withCluster({ 'certificate-authority': 'missing' })],
  ['a token and a password', () => withUser({ token: 't', username: 'a', password: 'b' })],
  [
    'a duplicate name',
    () => file({ ...config({}), users: [{ name: 'u', user: { token: 't' } }, { name: 'u' }] }),
  ],
])('a component rejects a file with %s', (_name, prepare) => {
  expect(() => connect({ ...prepare(), userAgent: 'test', logger: silent })).toThrow('remove one');
});

describe('a connection', () => {
  const tokens = () => seen.map(({ authorization }) => authorization.slice('Bearer '.length));

  it('reads a token file again at the next poll, and after status 401', async () => {
    vi.useFakeTimers({ toFake: ['setInterval'] });
    write('dir/token', 'a');
    const { client } = connectAsAdministrator(withUser({ tokenFile: 'token' }));
    write('dir/token', 'b');
    await client.read('/version');
    vi.advanceTimersByTime(2000);
    await client.read('/version');
    write('dir/token', 'c');
    respond = () => [tokens().at(-1) === 'c' ? 200 : 401];
    await client.read('/version');
    respond = () => [401];
    await expect(client.read('/version')).rejects.toMatchObject({ status: { code: 401 } });
    expect(tokens()).toEqual(['a', 'b', 'b', 'c', 'c']);
  });

  it('runs a plugin again, once, when its credentials have expired', async () => {
    vi.useFakeTimers({ toFake: ['Date'] });
    const status = (token) =>
      credential({ token, expirationTimestamp: new Date(Date.now() + 5000).toISOString() });
    const runs = write('runs', '');
    const { client } = connectAsAdministrator(
      withPlugin(`echo run >>${runs}; cat ${write('out', status('a'))}`),
    );
    await client.read('/version');
    vi.advanceTimersByTime(5000);
    write('out', status('b'));
    await Promise.all([client.read('/version'), client.read('/version')]);
    expect(tokens()).toEqual(['a', 'b', 'b']);
    expect(readFileSync(runs, 'utf8')).toBe('run\nrun\n');
  });

  it('obeys Retry-After ten times', async () => {
    const { client } = connectAsAdministrator({});
    respond = () => [seen.length < 3 ? 429 : 200, { 'retry-after': '0' }];
    await client.resource(namespaces).create({ metadata: { name: 'a' } });
    respond = () => [429, { 'retry-after': '0' }];
    await expect(client.read('/version')).rejects.toMatchObject({ status: { code: 429 } });
    // A client that has waited for a second also probes its server.
    expect(seen.filter(({ path }) => path !== '/livez')).toHaveLength(3 + 11);
  });

  it("sends none of the user's credentials with a controller's token", async () => {
    const user = {
      'client-certificate-data': btoa(alice.cert),
      'client-key-data': btoa(alice.key),
      as: 'bob',
    };
    await connectAsAdministrator(withUser(user))
      .client.withToken(() => 'own')
      .read('/version');
    expect(seen).toEqual([{ path: '/version', ...bearer('own') }]);
  });

  it('reaches a webhook whose kubeconfig has no context', async () => {
    const cluster = { server: `https://api.test:${port}/review`, 'proxy-url': `http://${proxy.address}` };
    const { clusters, users } = config({ token: 't' }, cluster);
    const webhook = readWebhook('webhook', file({ clusters, users }).kubeconfig);
    await postToWebhook(createOsPlatform({ hostname: 'test' }), webhook, '{}');
    expect(seen).toEqual([{ path: '/review', serverName: 'api.test', ...bearer('t') }]);
  });
});
