import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { vi } from 'vitest';

import { createAuthority, issueCertificate } from '../../../src/platform/os/crypto/pki.ts';
import { freePorts } from '../../e2e/etcd-process.ts';
import { call } from '../../e2e/etcd-tools.ts';
import { findCachedTool } from '../../tools.ts';

/** Starts MinIO on the loopback, with a certificate from a private CA and the bucket `backups`. */
export async function startMinio() {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-minio-'));
  const authority = await createAuthority(join(directory, 'ca'));
  const { cert, key, ca } = await issueCertificate(authority, {
    commonName: 'minio',
    organizations: [],
    hosts: ['127.0.0.1'],
  });
  for (const name of ['certs', 'data/backups']) mkdirSync(join(directory, name), { recursive: true });
  writeFileSync(join(directory, 'certs/public.crt'), cert);
  writeFileSync(join(directory, 'certs/private.key'), key);
  const endpoint = `127.0.0.1:${(await freePorts()).client}`;
  const [accessKey, secretKey] = ['test-user', 'test/secret+key'];
  const child = spawn(
    findCachedTool('minio'),
    [
      'server',
      '--quiet',
      '--address',
      endpoint,
      '--certs-dir',
      join(directory, 'certs'),
      join(directory, 'data'),
    ],
    {
      stdio: 'ignore',
      env: {
        HOME: directory,
        MINIO_ROOT_USER: accessKey,
        MINIO_ROOT_PASSWORD: secretKey,
        MINIO_BROWSER: 'off',
        MINIO_UPDATE: 'off',
      },
    },
  );
  const exited = once(child, 'exit');
  async function stop() {
    child.kill('SIGKILL');
    await exited;
    rmSync(directory, { recursive: true, force: true });
  }
  const isReady = async () =>
    (await call(`https://${endpoint}/minio/health/cluster`, { tls: { ca } }).catch(() => {}))?.status === 200;
  await vi.waitUntil(isReady, { timeout: 60_000 }).catch(async (error) => {
    await stop();
    throw error;
  });
  const settings = {
    'etcd-s3': 'true',
    'etcd-s3-endpoint': endpoint,
    'etcd-s3-endpoint-ca': join(directory, 'ca/ca.crt'),
    'etcd-s3-bucket': 'backups',
    'etcd-s3-access-key': accessKey,
    'etcd-s3-secret-key': secretKey,
  };
  return { settings, stop };
}
