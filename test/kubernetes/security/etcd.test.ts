/** Starts etcd and `drydock etcd` with the same security flags, and compares whom they admit. */

import { rmSync } from 'node:fs';
import { connect } from 'node:http2';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';

import { EtcdProcess, freePorts, type EtcdOptions } from '../../e2e/etcd-process.ts';
import { call } from '../../e2e/etcd-tools.ts';
import { requires } from '../../requirements.ts';
import { createCredentials } from './credentials.ts';

const { directory, pairs, flagsOf, ca } = await createCredentials();
afterAll(() => rmSync(directory, { recursive: true }));

const flavours = ['etcd', 'drydock'] as const;
const serving = 'cert-file=@root.crt key-file=@root.key';
const peerServing = 'peer-cert-file=@root.crt peer-key-file=@root.key';
const verified = `${serving} trusted-ca-file=@ca.crt ${peerServing} peer-trusted-ca-file=@ca.crt`;
const secure = { scheme: 'https', peerScheme: 'https' } as const;
const fromOwnAddress = 'root named localhost';
const signed = 'root named elsewhere localhost';

async function start(options: EtcdOptions): Promise<EtcdProcess> {
  const flags = ['--heartbeat-interval=10', '--election-timeout=100', '--unsafe-no-fsync', ...options.flags];
  const member = await EtcdProcess.create({ ...options, flags });
  onTestFinished(() => member.close());
  await member.start();
  return member;
}

/** Returns the clients to which `send` gets a response. */
async function admitted(send: (tls: object) => Promise<unknown>): Promise<string> {
  const names = Object.keys(pairs);
  const results = await Promise.allSettled(names.map((name) => send({ ca, ...pairs[name] })));
  return names.filter((_, i) => results[i].status === 'fulfilled').join(' ');
}

/** Makes a gRPC call whose message has `fields` as its first strings, and returns its error message or `ok`. */
function grpc(url: string, tls: object, method: string, ...fields: string[]): Promise<string> {
  const message = Buffer.concat(
    fields.map((text, i) => Buffer.from([8 * i + 10, text.length, ...Buffer.from(text)])),
  );
  const session = connect(url, tls);
  return new Promise<string>((resolve, reject) => {
    session.on('error', reject);
    const headers = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
    const stream = session.request({ ...headers, ':path': `/etcdserverpb.${method}` });
    const finish = (received) => 'grpc-status' in received && resolve(received['grpc-message'] || 'ok');
    stream.on('response', finish).on('trailers', finish).on('error', reject).on('close', reject).resume();
    stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]));
  }).finally(() => session.destroy());
}

describe.each(flavours)('%s', requires('etcd'), (flavour) => {
  it.each([
    [verified, signed, fromOwnAddress, fromOwnAddress],
    [
      `${verified} client-cert-allowed-hostname=localhost peer-cert-allowed-cn=root`,
      'named',
      'named',
      'root',
    ],
    [
      `${verified} client-cert-auth experimental-peer-skip-client-san-verification`,
      signed,
      fromOwnAddress,
      signed,
    ],
  ])('admits the same clients on every listener with %s', async (flags, clients, scrapers, peers) => {
    const [http, metrics] = Object.values(await freePorts()).map((port) => `https://127.0.0.1:${port}`);
    const more = `listen-client-http-urls=${http} listen-metrics-urls=${metrics}`;
    const member = await start({ flavour, ...secure, flags: flagsOf(`${flags} ${more}`) });
    await expect.poll(() => admitted((tls) => call(`${http}/version`, { tls }))).toBe(clients);
    expect({
      grpc: await admitted((tls) => grpc(member.clientUrl, tls, 'KV/Range', 'k')),
      metrics: await admitted((tls) => call(`${metrics}/metrics`, { tls })),
      peers: await admitted((tls) => call(`${member.peerUrl}/version`, { tls })),
    }).toEqual({ grpc: clients, metrics: scrapers, peers });
  });

  it.each([
    ['', 'etcdserver: user name is empty', 'etcdserver: user name is empty', 'user name is empty'],
    ['client-cert-auth', 'ok', 'etcdserver: permission denied', 'CommonName of client'],
  ])('takes users from certificates only with client-cert-auth: "%s"', async (flag, root, other, gateway) => {
    const { clientUrl } = await start({
      flavour,
      ...secure,
      flags: flagsOf(`${verified} bcrypt-cost=4 ${flag}`),
    });
    const tls = { ca, ...pairs.root };
    await grpc(clientUrl, tls, 'Auth/UserAdd', 'root', 'password');
    await grpc(clientUrl, tls, 'Auth/UserGrantRole', 'root', 'root');
    expect(await grpc(clientUrl, tls, 'Auth/AuthEnable')).toBe('ok');
    expect(await grpc(clientUrl, tls, 'KV/Range', 'k')).toBe(root);
    expect(await grpc(clientUrl, { ca, ...pairs.named }, 'KV/Range', 'k')).toBe(other);
    const { text } = await call(`${clientUrl}/v3/kv/range`, { method: 'POST', body: { key: 'aw==' }, tls });
    expect(text).toContain(gateway);
  });

  it.each([
    `${verified} peer-cert-allowed-cn=a peer-cert-allowed-hostname=a`,
    `${verified} cipher-suites=TLS_UNKNOWN`,
    `${verified} tls-min-version=TLS1.3 tls-max-version=TLS1.2`,
    `${verified} auth-token=jwt,sign-method=RS256`,
  ])('does not start with %s', async (flags) => {
    await expect(start({ flavour, ...secure, flags: flagsOf(flags) })).rejects.toThrow('exited with');
  });
});

it.each([
  ['trusted-ca-file=@ca.crt', {}, 'requires an https URL in --listen-client-urls'],
  ['peer-cert-allowed-cn=a', {}, 'requires an https URL in --listen-peer-urls'],
  [`${verified} trusted-ca-file=@empty`, secure, 'expected certificates in PEM format'],
  [`${verified} key-file=@named.key`, secure, 'invalid --key-file'],
  [`${serving} client-crl-file=@empty`, { scheme: 'https' }, 'requires --trusted-ca-file'],
  ['peer-auto-tls peer-trusted-ca-file=@ca.crt', { peerScheme: 'https' }, 'cannot verify peers'],
  ['config-file=@empty client-cert-auth', {}, '--client-cert-auth would be ignored'],
])('drydock does not start with %s, unlike etcd', async (flags, schemes, message) => {
  await expect(start({ flavour: 'drydock', ...schemes, flags: flagsOf(flags) })).rejects.toThrow(message);
});
