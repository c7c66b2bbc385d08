import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { deriveKeyEncryptionKey, recordKeyOfStore } from '../../src/host/pki/key-encryption-key.ts';
import { createAuthority } from '../../src/platform/os/crypto/pki.ts';
import { loadOrPlan } from '../../src/host/supervisor/cluster-files.ts';
import { prepareCertificates } from '../../src/host/supervisor/cluster-certificates.ts';

it('drydock up never replaces the CA key that encrypted Secrets need', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-key-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const plan = loadOrPlan(directory, { servers: '1', agents: '1', basePort: '20000', loopbackBlock: '1' });
  await prepareCertificates(directory, plan);
  const readKey = () => readFileSync(join(directory, 'server-1/pki/ca.key'), 'utf8');
  const key = readKey();
  recordKeyOfStore(join(directory, 'server-1'), deriveKeyEncryptionKey(key).id);

  rmSync(join(directory, 'pki'), { recursive: true });
  await expect(prepareCertificates(directory, plan)).rejects.toThrow('copy ca.crt and ca.key from');
  await createAuthority(join(directory, 'pki'));
  await expect(prepareCertificates(directory, plan)).rejects.toThrow('is not the key of this cluster');
  expect(readKey()).toBe(key);
});
