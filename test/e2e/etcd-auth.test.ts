import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';

import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';
import { requires } from '../requirements.ts';
import { describeFlavours } from './etcd-flavours.ts';
import { EtcdProcess } from './etcd-process.ts';
import { etcdctl } from './etcd-tools.ts';

/** Tests authentication by client certificate and by JWT over TLS, with etcdctl. */

describeFlavours('users of %s with mutual TLS and JWT', requires('etcdctl'), (flavour) => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-auth-'));
  const file = (name: string, text: string): string => {
    const path = join(directory, name);
    writeFileSync(path, text);
    return path;
  };
  let member: EtcdProcess;
  let ca = '';
  const certificates = new Map<string, readonly string[]>();

  beforeAll(async () => {
    const authority = await createAuthority(directory);
    ca = file('ca.pem', authority.certificatePem);
    for (const name of ['root', 'alice']) {
      const own = await issueCertificate(authority, { commonName: name, organizations: [], hosts: [] });
      certificates.set(name, [
        `--cert=${file(`${name}.crt`, own.cert)}`,
        `--key=${file(`${name}.key`, own.key)}`,
      ]);
    }
    const server = await issueCertificate(authority, {
      commonName: 'server',
      organizations: [],
      hosts: ['127.0.0.1'],
    });
    const { publicKey, privateKey } = generateKeyPairSync('rsa', {
      modulusLength: 2048,
      publicKeyEncoding: { type: 'spki', format: 'pem' },
      privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
    });
    const keys = `pub-key=${file('jwt.pub', publicKey)},priv-key=${file('jwt.key', privateKey)}`;
    member = await EtcdProcess.start({
      flavour,
      scheme: 'https',
      flags: [
        `--cert-file=${file('server.crt', server.cert)}`,
        `--key-file=${file('server.key', server.key)}`,
        `--trusted-ca-file=${ca}`,
        '--client-cert-auth',
        `--auth-token=jwt,${keys},sign-method=RS256,ttl=5m`,
        '--bcrypt-cost=4',
      ],
    });
    for (const command of [
      'user add root:secret',
      'user grant-role root root',
      'user add alice --no-password',
      'role add r',
      'role grant-permission r readwrite k',
      'user grant-role alice r',
      'auth enable',
    ]) {
      expect(await as('root', command)).toMatchObject({ code: 0 });
    }
  });

  afterAll(async () => {
    await member?.close();
    rmSync(directory, { recursive: true, force: true });
  });

  const as = (certificate: string, command: string): ReturnType<typeof etcdctl> =>
    etcdctl(member, `--cacert=${ca}`, ...certificates.get(certificate)!, ...command.split(' '));

  it('are identified by the common name of their certificate, and authorized by their roles', async () => {
    expect(await as('alice', 'put k v')).toMatchObject({ stdout: 'OK\n' });
    expect(await as('alice', 'get k')).toMatchObject({ stdout: 'k\nv\n' });
    expect((await as('alice', 'get k --from-key')).output).toContain('etcdserver: permission denied');
    expect((await as('alice', 'role list')).output).toContain('etcdserver: permission denied');
    expect(await as('root', 'role list')).toMatchObject({ stdout: 'r\n' });
  });

  it('are identified by a token in preference to a certificate', async () => {
    expect(await as('alice', '--user=root:secret user list')).toMatchObject({ stdout: 'alice\nroot\n' });
    expect((await as('alice', '--user=root:wrong user list')).output).toContain(
      'etcdserver: authentication failed, invalid user ID or password',
    );
    expect((await as('root', '--user=alice:x get k')).output).toContain(
      'auth: authentication failed, password was given for no password user',
    );
  });

  it('cannot watch keys that they may not read', async () => {
    const { output } = await as('alice', 'watch k z');
    expect(output).toContain('etcdserver: permission denied');
  });
});
