// oxlint-disable-next-line import/no-unassigned-import -- imported for what it adds to Reflect
import '../../src/platform/os/crypto/reflect-metadata.ts';

import { PemConverter, X509Certificate as PeculiarCertificate, X509CrlGenerator } from '@peculiar/x509';
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect as http2Connect } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as tlsConnect, type TLSSocket } from 'node:tls';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { type Authority, createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { requires } from '../requirements.ts';
import { EtcdProcess, freePorts, type EtcdOptions, type Flavour } from './etcd-process.ts';
import { base64, call, gateway } from './etcd-tools.ts';

/**
 * Tests the effect of flags on real `drydock etcd` processes. test/cli/etcd-flags.system.test.ts tests their
 * parsing.
 */

const directory = mkdtempSync(join(tmpdir(), 'drydock-options-'));
const cleanups: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

async function createMember(options: Partial<EtcdOptions>): Promise<EtcdProcess> {
  const member = await EtcdProcess.create({ flavour: 'drydock', ...options });
  cleanups.push(() => member.close());
  return member;
}

async function startMember(options: Partial<EtcdOptions>): Promise<EtcdProcess> {
  const member = await createMember(options);
  await member.start();
  return member;
}

interface CorsResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly text: string;
}

/**
 * Sends a request with arbitrary Host and Origin headers, and returns only the CORS headers of the response.
 */
function sendRequest(
  port: number,
  path: string,
  headers: Readonly<Record<string, string>>,
  method = 'GET',
): Promise<CorsResponse> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path, method, headers }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      response.once('end', () => {
        const corsEntries = Object.entries(response.headers).filter(([name]) =>
          name.startsWith('access-control-'),
        );
        const corsHeaders = Object.fromEntries(corsEntries.map(([name, value]) => [name, String(value)]));
        resolve({ status: response.statusCode ?? 0, headers: corsHeaders, text });
      });
    });
    sent.once('error', reject);
    sent.end();
  });
}

const put = { key: base64('k'), value: base64('v') };

describe('browser access', () => {
  const flags = ['--cors', 'http://a.example:80', '--host-whitelist', 'good.example,localhost'];

  async function collectResponses(flavour: Flavour): Promise<readonly CorsResponse[]> {
    const member = await startMember({ flavour, flags });
    const { client: port } = member.ports;
    const origin = 'http://a.example:80';
    return [
      await sendRequest(port, '/health', { host: 'localhost', origin }),
      await sendRequest(port, '/health', { host: 'localhost', origin: 'http://b.example:80' }),
      await sendRequest(port, '/health', { host: 'good.example:99' }),
      await sendRequest(port, '/health', { host: 'bad.example:99' }),
      await sendRequest(port, '/v3/kv/range', { host: 'localhost', origin }, 'OPTIONS'),
    ];
  }

  it('follows --cors and --host-whitelist', async () => {
    const [own, other, , bad, options] = await collectResponses('drydock');
    expect(own).toMatchObject({
      status: 200,
      headers: { 'access-control-allow-origin': 'http://a.example:80' },
    });
    expect(other).toMatchObject({ status: 200 });
    expect(other!.headers).toEqual({});
    expect(bad!.status).toBe(421);
    expect(bad!.text).toContain('--host-whitelist "bad.example"');
    expect(options).toMatchObject({ status: 200, text: '' });
  });

  it('gets the same responses as from a real etcd', requires('etcd'), async () => {
    expect(await collectResponses('drydock')).toEqual(await collectResponses('etcd'));
  });
});

describe('listener and logging flags', () => {
  it('set separate HTTP and metrics URLs, disable the gateway, and enable latency histograms', async () => {
    const http = await freePorts();
    const member = await startMember({
      flags: [
        `--listen-client-http-urls=http://127.0.0.1:${http.client}`,
        `--listen-metrics-urls=http://127.0.0.1:${http.peer}`,
        '--enable-grpc-gateway=false',
        '--metrics=extensive',
        '--max-concurrent-streams=7',
      ],
    });
    expect(await call(`http://127.0.0.1:${http.client}/health`)).toMatchObject({ status: 200 });
    expect(await call(`${member.clientUrl}/health`)).toMatchObject({ status: 404 });
    const range = { method: 'POST', body: { key: put.key } } as const;
    expect(await call(`http://127.0.0.1:${http.client}/v3/kv/range`, range)).toMatchObject({ status: 404 });
    expect((await call(`http://127.0.0.1:${http.peer}/metrics`)).text).toContain(
      'grpc_server_handling_seconds_bucket{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary",le="0.005"} 0',
    );
  });

  it('rotate the log, and report the values that are not used as given', async () => {
    const log = join(directory, 'rotated.log');
    writeFileSync(log, '\n'.repeat(2 ** 20));
    const [ports, other] = [await freePorts(), await freePorts()];
    const member = await startMember({
      ports,
      flags: [
        `--log-outputs=systemd/journal,${log}`,
        '--enable-log-rotation',
        '--log-rotation-config-json={"MaxSize": 1, "localtime": true}',
        `--listen-peer-urls=https://127.0.0.1:${other.peer},http://127.0.0.1:${ports.peer}`,
        '--discovery-srv=example.com',
        '--bcrypt-cost=99',
        '--snapshot-count=0',
        '--quota-backend-bytes=-5',
      ],
    });
    await gateway(member, '/v3/kv/put', put);
    await expect
      .poll(() => readdirSync(directory).filter((name) => name.startsWith('rotated-')))
      .toHaveLength(1);
    for (const text of [
      'localtime',
      `${other.peer} has no effect`,
      'discovery-srv has no effect',
      'using 10',
    ])
      expect(member.output).toContain(text);
  });

  it('select log outputs, and flags without effect are logged', async () => {
    const log = join(directory, 'member.log');
    const config = join(directory, 'etcd.conf.yml');
    const member = await createMember({});
    writeFileSync(
      config,
      `name: default
data-dir: ${member.dataDirectory}
listen-client-urls: ${member.clientUrl}
advertise-client-urls: ${member.clientUrl}
listen-peer-urls: ${member.peerUrl}
initial-advertise-peer-urls: ${member.peerUrl}
initial-cluster: default=${member.peerUrl}
max-wals: 5
unsafe-no-fsync: true
log-format: console
log-outputs: [stderr, ${log}]
`,
    );
    const configured = await createMember({
      ports: member.ports,
      dataDirectory: member.dataDirectory,
      flags: ['--config-file', config],
    });
    await configured.start();
    await gateway(configured, '/v3/kv/put', put);
    const text = readFileSync(log, 'utf8');
    for (const line of [
      /warn {2}--max-wals has no effect: /,
      /warn {2}--unsafe-no-fsync is set, a power failure will lose acknowledged writes/,
      /warn {2}--config-file .* is set, ignoring other flags/,
      /info {2}ready to serve client requests/,
    ]) {
      expect(text).toMatch(line);
      expect(configured.output).toMatch(line);
    }
  });
});

describe('TLS', () => {
  let authority: Authority;
  const files = { ca: join(directory, 'ca'), crl: join(directory, 'crl') };
  const flagsOf = (name: string, prefix = ''): string[] => [
    `--${prefix}cert-file=${join(directory, `${name}.crt`)}`,
    `--${prefix}key-file=${join(directory, `${name}.key`)}`,
    `--${prefix}trusted-ca-file=${files.ca}`,
  ];
  const pemOf = (name: string): { cert: string; key: string; ca: string } => ({
    cert: readFileSync(join(directory, `${name}.crt`), 'utf8'),
    key: readFileSync(join(directory, `${name}.key`), 'utf8'),
    ca: readFileSync(files.ca, 'utf8'),
  });

  beforeAll(async () => {
    authority = await createAuthority(join(directory, 'authority'), 'options');
    for (const [name, hosts] of [
      ['server', ['127.0.0.1', 'localhost']],
      ['member', ['127.0.0.1']],
      ['other', ['127.0.0.1', 'other.example']],
      ['revoked', ['127.0.0.1']],
    ] as const) {
      const issued = await issueCertificate(authority, { commonName: name, organizations: [], hosts });
      writeFileSync(join(directory, `${name}.crt`), issued.cert);
      writeFileSync(join(directory, `${name}.key`), issued.key);
      writeFileSync(files.ca, issued.ca);
    }
    const revoked = new PeculiarCertificate(readFileSync(join(directory, 'revoked.crt')));
    const crl = await X509CrlGenerator.create({
      issuer: authority.certificate.subject,
      thisUpdate: new Date(Date.now() - 60_000),
      nextUpdate: new Date(Date.now() + 3_600_000),
      entries: [{ serialNumber: revoked.serialNumber, revocationDate: new Date() }],
      signingAlgorithm: { name: 'ECDSA', hash: 'SHA-256' },
      signingKey: authority.key,
    });
    writeFileSync(files.crl, PemConverter.encode(crl.rawData, 'X509 CRL'));
  });

  it('generates certificates with --auto-tls and --peer-auto-tls, and reuses them after a restart', async () => {
    const tls = { scheme: 'https', peerScheme: 'https', flags: ['--auto-tls', '--peer-auto-tls'] } as const;
    const ports = [await freePorts(), await freePorts(), await freePorts()];
    const initialCluster = ports.map(({ peer }, i) => `m${i}=https://127.0.0.1:${peer}`).join(',');
    const members = await Promise.all(
      ports.map((each, i) => createMember({ ...tls, name: `m${i}`, ports: each, initialCluster })),
    );
    await Promise.all(members.map((member) => member.start()));
    const [first] = members;
    const path = join(first!.dataDirectory, 'fixtures/client/cert.pem');
    const ca = readFileSync(path, 'utf8');
    await gateway(first!, '/v3/kv/put', put, { tls: { ca } });
    await expect(call(`${first!.clientUrl}/health`)).rejects.toThrow(/self-signed certificate/);
    await first!.stop();
    await first!.start();
    expect(readFileSync(path, 'utf8')).toBe(ca);
    expect(existsSync(join(first!.dataDirectory, 'fixtures/peer/key.pem'))).toBe(true);
    expect(await gateway(first!, '/v3/kv/range', { key: put.key }, { tls: { ca } })).toMatchObject({
      count: '1',
    });
  });

  it('can be mixed with plain client URLs, even on one port', async () => {
    const [ports, other] = [await freePorts(), await freePorts()];
    const urls = [
      `http://127.0.0.1:${other.client}`,
      `https://127.0.0.1:${other.peer}`,
      `http://127.0.0.1:${ports.client}`,
      `https://127.0.0.1:${ports.client}`,
    ];
    const flags = [`--listen-client-urls=${urls.join()}`, '--client-cert-auth', '--host-whitelist=127.0.0.1'];
    const member = await startMember({ ports, flags: [...flagsOf('server'), ...flags] });
    await expect.poll(() => member.output.match(/ready to serve/g), { timeout: 10_000 }).toHaveLength(3);
    const tls = pemOf('member');
    for (const url of urls) {
      expect(await call(`${url}/health`, { tls }), url).toMatchObject({ status: 200 });
      const session = http2Connect(url, tls);
      const [headers] = await once(session.request({ ':path': '/health' }), 'response');
      session.destroy();
      expect(headers[':status'], url).toBe(200);
    }
    await expect(call(`${urls[3]}/health`, { tls: { ca: tls.ca } })).rejects.toThrow();
    await expect(call(`http://127.0.0.1:${other.peer}/health`)).rejects.toThrow();
    for (const port of [other.client, ports.client])
      expect(await sendRequest(port, '/health', { host: 'other.example' })).toMatchObject({ status: 421 });
  });

  it('uses only the allowed versions and cipher suites', async () => {
    const flags = ['--tls-max-version=TLS1.2', '--cipher-suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'];
    const member = await startMember({ scheme: 'https', flags: [...flagsOf('server'), ...flags] });
    const tls = pemOf('member');
    const socket = await new Promise<TLSSocket>((resolve, reject) => {
      const each = tlsConnect({ port: member.ports.client, host: '127.0.0.1', ...tls }, () => resolve(each));
      each.once('error', reject);
    });
    expect([socket.getProtocol(), socket.getCipher().name]).toEqual([
      'TLSv1.2',
      'ECDHE-ECDSA-AES256-GCM-SHA384',
    ]);
    socket.destroy();
  });

  it('rejects a client certificate that is for another host or revoked', async () => {
    const member = await startMember({
      scheme: 'https',
      flags: [
        ...flagsOf('server'),
        '--client-cert-auth',
        '--client-cert-allowed-hostname=other.example',
        `--client-crl-file=${files.crl}`,
      ],
    });
    const health = (name: string): Promise<unknown> =>
      call(`${member.clientUrl}/health`, { tls: pemOf(name) });
    expect(await health('other')).toMatchObject({ status: 200 });
    await expect(health('member')).rejects.toThrow();
    await expect(health('revoked')).rejects.toThrow();
    expect(await health('other')).toMatchObject({ status: 200 });
    const damaged = await createMember({
      scheme: 'https',
      flags: [...flagsOf('server'), `--client-crl-file=${files.ca}.none`],
    });
    await expect(damaged.start()).rejects.toThrow(/failed to read --client-crl-file /);
    writeFileSync(`${files.ca}.none`, 'none');
    await expect(damaged.start()).rejects.toThrow(
      /drydock: invalid --client-crl-file: the file is not usable for TLS/,
    );
  });

  it('reloads its files on the client and metrics ports', async () => {
    const install = (name: string): void => {
      for (const type of ['crt', 'key'])
        copyFileSync(join(directory, `${name}.${type}`), join(directory, `live.${type}`));
    };
    install('member');
    const { client: metricsPort } = await freePorts();
    const member = await startMember({
      scheme: 'https',
      flags: [
        ...flagsOf('live'),
        `--client-crl-file=${files.crl}`,
        `--listen-metrics-urls=https://127.0.0.1:${metricsPort}`,
      ],
    });
    install('other');
    for (const port of [member.ports.client, metricsPort]) {
      const health = (name: string): Promise<unknown> =>
        call(`https://127.0.0.1:${port}/health`, { tls: { ...pemOf(name), servername: 'other.example' } });
      expect(await health('member')).toMatchObject({ status: 200 });
      await expect(health('revoked')).rejects.toThrow();
    }
  });

  it('rejects a peer whose common name is not allowed', async () => {
    const ports = [await freePorts(), await freePorts(), await freePorts()];
    const initialCluster = ports.map(({ peer }, i) => `m${i}=https://127.0.0.1:${peer}`).join(',');
    const member = (i: number, certificate: string, more: readonly string[] = []): Promise<EtcdProcess> =>
      createMember({
        name: `m${i}`,
        ports: must(ports[i]),
        peerScheme: 'https',
        initialCluster,
        flags: [...flagsOf(certificate, 'peer-'), '--peer-cert-allowed-cn=member,server', ...more],
      });
    // As in etcd, the names apply to the certificate that a member dials with, and to the one that it serves.
    const dialling = (name: string): string[] => flagsOf(name, 'peer-client-').slice(0, 2);
    const allowed = [await member(0, 'member'), await member(1, 'server', dialling('member'))];
    const out = await member(2, 'server', dialling('other'));
    const outside = out.start().catch(() => 'ended');
    await Promise.all(allowed.map((each) => each.start()));
    await gateway(allowed[0]!, '/v3/kv/put', put);
    // The other members close its connections, so it never becomes ready.
    expect(await Promise.race([outside, new Promise((resolve) => setTimeout(resolve, 3000, 'waits'))])).toBe(
      'waits',
    );
  });
});

describe('a cluster that has lost its quorum', () => {
  it('continues as one member with --force-new-cluster, and rejects the former members', async () => {
    const ports = [await freePorts(), await freePorts(), await freePorts()];
    const initialCluster = ports.map(({ peer }, i) => `m${i}=http://127.0.0.1:${peer}`).join(',');
    const data = (i: number): string => join(directory, `lost-${i}`);
    const member = (i: number, flags: readonly string[] = []): Promise<EtcdProcess> =>
      createMember({ name: `m${i}`, ports: must(ports[i]), initialCluster, dataDirectory: data(i), flags });
    const members = [await member(0), await member(1), await member(2)];
    await Promise.all(members.map((each) => each.start()));
    await gateway(members[0]!, '/v3/kv/put', put);
    await gateway(members[1]!, '/v3/kv/range', { key: put.key });
    await Promise.all(members.map((each) => each.stop('SIGKILL')));
    const forced = await member(1, ['--force-new-cluster']);
    await forced.start();
    expect(await gateway(forced, '/v3/kv/range', { key: put.key })).toMatchObject({ count: '1' });
    const { members: left } = await gateway<{ members: unknown[] }>(forced, '/v3/cluster/member/list', {});
    expect(left).toHaveLength(1);
    await gateway(forced, '/v3/kv/put', put);
    await forced.stop();
    // The flag is needed only once.
    const again = await member(1);
    await again.start();
    await gateway(again, '/v3/kv/put', put);
    await expect(members[0]!.start()).rejects.toThrow(/removed from the cluster/);
    const none = await createMember({ flags: ['--force-new-cluster'] });
    await expect(none.start()).rejects.toThrow(/cannot force a new cluster: .* contains no data/);
  });
});
