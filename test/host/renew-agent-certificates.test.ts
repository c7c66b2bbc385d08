import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

import { renewAgentCertificates } from '../../src/host/admin/host-certificates.ts';
import { createAuthority, issueCertificate } from '../../src/platform/os/crypto/pki.ts';

it('repeats a signing request whose server fails, once for each server', async () => {
  const pkiDirectory = mkdtempSync(join(tmpdir(), 'drydock-renew-'));
  onTestFinished(() => rmSync(pkiDirectory, { recursive: true }));
  const host = '127.0.0.1';
  const authority = await createAuthority(join(pkiDirectory, 'authority'));
  const tls = await issueCertificate(authority, { commonName: 'a', organizations: [], hosts: [host] });
  for (const [name, text] of Object.entries({ 'ca.crt': tls.ca, 'host.crt': tls.cert, 'host.key': tls.key }))
    writeFileSync(join(pkiDirectory, name), text);
  const [apiServers, reached] = [[], []];
  for (const name of ['first', 'second']) {
    const server = createServer(tls, ({ method, socket }) => {
      if (method === 'POST') reached.push(name);
      socket.destroy();
    });
    onTestFinished(() => void server.close());
    await once(server.listen(0, host), 'listening');
    apiServers.push({ host, port: server.address().port });
  }
  const agent = { nodeName: 'a', pkiDirectory, kubeletListen: { host }, apiServers };
  await expect(renewAgentCertificates(agent)).rejects.toMatchObject({ name: 'NetworkError' });
  expect(reached.toSorted()).toEqual(['first', 'second']);
});
