/** Starts kube-apiserver and `drydock apiserver` with the same security flags, and compares whom they trust. */

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer } from 'node:tls';
import { SignJWT } from 'jose';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { ApiServerProcess, commandOf } from '../../e2e/apiserver-process.ts';
import { call, run } from '../../e2e/etcd-tools.ts';
import { freePort } from '../../free-port.ts';
import { requires } from '../../requirements.ts';
import { createCredentials } from './credentials.ts';

const { directory, write, pairs, flagsOf, ca } = await createCredentials();
afterAll(() => rmSync(directory, { recursive: true }));

const [ownKey, foreignKey] = [0, 1].map(() => generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey);
write('accounts.key', ownKey.export({ type: 'sec1', format: 'pem' }));
write('tokens.csv', 'static,ann,1,"a,b"\n');
write('short.csv', 'static,ann\n');
write(
  'typo.yaml',
  `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
- name: PodSecurity
  configuration: {apiVersion: pod-security.admission.config.k8s.io/v1, kind: PodSecurityConfiguration, default: {}}`,
);
const issuer = 'https://kubernetes.default.svc';
const common = `tls-cert-file=@root.crt tls-private-key-file=@root.key client-ca-file=@ca.crt
  service-account-key-file=@accounts.key service-account-signing-key-file=@accounts.key`;
const servers = ['root', 'foreign', 'expired', 'elsewhere'];

/** Starts a TLS server for each certificate. Each records who sent it data, or `no data`, and then disconnects. */
async function startBackends() {
  const seen = {};
  const ports = [];
  for (const name of servers) {
    const options = { ...pairs[name], ca, requestCert: true, rejectUnauthorized: false };
    const server = createServer({ ...options, ALPNProtocols: ['h2', 'http/1.1'] }, (socket) =>
      socket
        .on('error', () => {})
        .once('data', () => {
          seen[name] = socket.authorized ? socket.getPeerCertificate().subject.CN : 'anonymous';
          socket.destroy();
        }),
    );
    server.on('connection', (socket) => socket.once('close', () => (seen[name] ??= 'no data')));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    ports.push(server.address().port);
  }
  return { ports, seen };
}

const onlyRoot = { root: 'named', foreign: 'no data', expired: 'no data', elsewhere: 'no data' };

describe.each(['kubernetes', 'drydock'] as const)(
  'the API server of %s',
  requires('kubernetes'),
  (flavour) => {
    const [program, ...command] = commandOf(flavour, 'apiserver');
    const runWith = async (flags: string, options?: object) => {
      const own = `bind-address=127.0.0.1 secure-port=${await freePort()} service-account-issuer=${issuer}
      advertise-address=127.0.0.1 endpoint-reconciler-type=none service-cluster-ip-range=10.96.0.0/16`;
      return run(program, [...command, ...flagsOf(`${common} ${own} ${flags}`)], options);
    };
    let api: ApiServerProcess;
    const send = (client: string, path: string, body?: object, headers = {}) =>
      call(api.url + path, {
        method: body === undefined ? 'GET' : 'POST',
        body,
        headers: { 'content-type': 'application/json', ...headers },
        tls: { ca, ...pairs[client] },
      });
    const create = async (path: string, body: object) =>
      JSON.parse((await send('root', `/api/v1/${path}`, body)).text);

    beforeAll(async () => {
      api = await ApiServerProcess.start({
        flavour,
        flags: flagsOf(`${common} token-auth-file=@tokens.csv disable-admission-plugins=ServiceAccount
        requestheader-client-ca-file=@proxy-ca.crt requestheader-allowed-names=proxy
        requestheader-username-headers=X-Remote-User requestheader-group-headers=X-Remote-Group
        kubelet-certificate-authority=@ca.crt kubelet-client-certificate=@named.crt kubelet-client-key=@named.key
        kubelet-preferred-address-types=InternalIP tls-min-version=VersionTLS13`),
      });
      return () => api.close();
    });

    /** Returns the name and groups of the user, or else the status. Only the anonymous user gets 403. */
    async function userOf(client: string, headers = {}): Promise<string | number> {
      const review = { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' };
      const { status, text } = await send(
        client,
        `/apis/${review.apiVersion}/selfsubjectreviews`,
        review,
        headers,
      );
      if (status >= 300) return status;
      const { username, groups } = JSON.parse(text).status.userInfo;
      return [username, ...groups.filter((group) => !/^system:(auth|service)/.test(group))].join(' ');
    }

    it('identifies clients by their certificates, and believes only an allowed proxy', async () => {
      const claimed = { 'x-remote-user': 'bob', 'x-remote-group': 'ops' };
      const users = {};
      for (const client of Object.keys(pairs))
        users[client] = [await userOf(client), await userOf(client, claimed)];
      expect(users).toMatchObject({
        none: [403, 403],
        root: ['root system:masters', 'root system:masters'],
        named: ['named team', 'named team'],
        'server-only': [401, 401],
        foreign: [401, 401],
        expired: [401, 401],
        proxy: [401, 'bob ops'],
        'other-proxy': [401, 401],
      });
      await expect(call(`${api.url}/livez`, { tls: { ca, maxVersion: 'TLSv1.2' } })).rejects.toThrow();
    });

    it('identifies clients by their tokens', async () => {
      const { uid } = (await create('namespaces/default/serviceaccounts', { metadata: { name: 'bot' } }))
        .metadata;
      const sub = 'system:serviceaccount:default:bot';
      const now = Math.floor(Date.now() / 1000);
      const bound = (more = {}) => ({
        'kubernetes.io': { namespace: 'default', serviceaccount: { name: 'bot', uid }, ...more },
      });
      const sign = (claims = {}, key = ownKey) =>
        new SignJWT({ iss: issuer, aud: issuer, sub, exp: now + 600, ...bound(), ...claims })
          .setProtectedHeader({ alg: 'ES256' })
          .sign(key);
      const payload = (await sign()).split('.')[1];
      const withToken = async (token, client = 'none') =>
        userOf(client, { authorization: `Bearer ${await token}` });
      expect([
        await withToken('static'),
        await withToken(sign()),
        await withToken('static', 'named'),
      ]).toEqual(['ann a b', sub, 'named team']);
      const invalid = {
        unknown: 'other',
        foreign: sign({}, foreignKey),
        unsigned: `${Buffer.from('{"alg":"none"}').toString('base64url')}.${payload}.`,
        expired: sign({ exp: now - 600 }),
        early: sign({ nbf: now + 600 }),
        future: sign({ iat: now + 600 }),
        audience: sign({ aud: 'other' }),
        issuer: sign({ iss: 'https://other' }),
        account: sign(bound({ serviceaccount: { name: 'bot', uid: 'other' } })),
        pod: sign(bound({ pod: { name: 'gone', uid } })),
      };
      for (const [name, token] of Object.entries(invalid))
        expect.soft(await withToken(token), name).toBe(401);
    });

    it('sends requests only to a kubelet with a valid certificate', async () => {
      const { ports, seen } = await startBackends();
      for (const [i, name] of servers.entries()) {
        const addresses = [{ type: 'InternalIP', address: '127.0.0.1' }];
        const status = { addresses, daemonEndpoints: { kubeletEndpoint: { Port: ports[i] } } };
        await create('nodes', { metadata: { name }, status });
        const spec = { nodeName: name, containers: [{ name, image: 'a' }] };
        await create('namespaces/default/pods', { metadata: { name }, spec });
        await send('root', `/api/v1/namespaces/default/pods/${name}/log`);
      }
      await expect.poll(() => seen).toEqual(onlyRoot);
    });

    it('sends requests only to an etcd with a valid certificate', async () => {
      const { ports, seen } = await startBackends();
      const urls = ports.map((port) => `https://127.0.0.1:${port}`).join();
      const stop = new AbortController();
      const flags = `etcd-servers=${urls} etcd-cafile=@ca.crt etcd-certfile=@named.crt etcd-keyfile=@named.key`;
      const running = runWith(flags, { signal: stop.signal });
      onTestFinished(async () => void (stop.abort(), await running));
      await expect.poll(() => seen, { timeout: 30_000 }).toEqual(onlyRoot);
    });

    it.each([
      ['etcd-servers=', /etcd-servers/],
      ['client-ca-file=@empty', /empty/],
      ['requestheader-client-ca-file=@accounts.key', /accounts.key|certificates/],
      ['tls-private-key-file=@named.key', /key/],
      ['tls-cipher-suites=TLS_UNKNOWN', /TLS_UNKNOWN/],
      ['token-auth-file=@short.csv', /short.csv/],
      ['authorization-mode=RBACK', /RBACK/],
      ['disable-admission-plugins=PodSecurty', /PodSecurty/],
      ['admission-control-config-file=@typo.yaml', /unknown (field|key) \W+default\b/],
      ['cors-allowed-origins=example.com', /does not pin/],
      ['oidc-client-id=a', /oidc-issuer-url/],
    ])('does not start with %s', async (flag, message) => {
      const store = flag.startsWith('etcd-servers') ? '' : `etcd-servers=${api.storeUrl}`;
      const { code, output } = await runWith(`${store} ${flag}`);
      expect(output).toMatch(message);
      expect([1, 2]).toContain(code);
    });
  },
);
