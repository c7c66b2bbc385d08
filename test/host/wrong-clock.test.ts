import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { unauthorized } from '../../src/api/meta/errors.ts';
import { httpGet } from '../../src/client/http-get.ts';
import { ControllerAccounts } from '../../src/controllers/service-accounts.ts';
import { certificateProblem, findCertificates } from '../../src/host/admin/host-certificates.ts';
import { ensureValidClient } from '../../src/host/agent/reopen-agent.ts';
import { nodeCertificateFiles } from '../../src/host/pki/node-certificate-files.ts';
import { isValidNow } from '../../src/host/pki/validity.ts';
import { PodTokens } from '../../src/kubelet/pod/tokens.ts';
import { backdateMillis } from '../../src/platform/credentials.ts';
import { NetworkError } from '../../src/platform/errors.ts';
import { createAuthority, issueCertificate, saveTlsMaterial } from '../../src/platform/os/crypto/pki.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';

const subject = { commonName: 'n1', organizations: [], hosts: ['127.0.0.1'] };

/** Creates a CA and a certificate while the clock is ahead. */
async function createPki(aheadMillis) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-clock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const wrongMillis = Date.now() + aheadMillis;
  const now = vi.spyOn(Date, 'now').mockReturnValue(wrongMillis);
  const ca = await createAuthority(directory);
  const tls = await issueCertificate(ca, subject);
  now.mockRestore();
  await saveTlsMaterial(directory, tls);
  return { directory, ca, tls };
}

describe.each([
  ['two hours ahead', 7_200_000, /host\.crt is not valid yet.*clock/],
  ['decades behind', -1.7e12, /host\.crt expired/],
])('after a clock that was %s is corrected', (_, aheadMillis, message) => {
  it('the CA is valid, and the certificate is reported and due', async () => {
    const { directory, tls } = await createPki(aheadMillis);
    expect(isValidNow(new X509Certificate(tls.ca))).toBe(true);
    expect(certificateProblem(findCertificates(directory))).toMatchObject({
      verdict: 'failed',
      found: expect.stringMatching(message),
      remedy: expect.stringContaining('clock'),
    });
    expect(nodeCertificateFiles(directory).isDue('client', Date.now())).toBe(true);
  });

  it('a node keeps its valid certificate instead of one from that time', async () => {
    const store = nodeCertificateFiles((await createPki(0)).directory);
    const { tls } = await createPki(aheadMillis);
    expect(() => store.save('client', tls)).toThrow(/synchronize the clocks/);
    expect(store.isDue('client', Date.now())).toBe(false);
  });

  it('an agent rejoins only if a server rejects its certificate', async () => {
    const { directory } = await createPki(aheadMillis);
    const reissue = vi.fn();
    const failWith = (error) => ensureValidClient(directory, vi.fn().mockRejectedValue(error), reissue);
    await expect(failWith(new NetworkError('EUNTRUSTED', 'untrusted'))).rejects.toThrow('untrusted');
    expect(reissue).not.toHaveBeenCalled();
    await failWith(unauthorized());
    expect(reissue).toHaveBeenCalledOnce();
  });

  it('pods and controllers replace their tokens once', async () => {
    let [elapsed, offset] = [0, aheadMillis];
    const clock = { monotonicMillis: () => elapsed, wallMillis: () => 1.8e12 + elapsed + offset };
    const subresource = vi.fn(async () => ({
      spec: {},
      status: { token: 't', expirationTimestamp: new Date(clock.wallMillis() + 3_600_000).toISOString() },
    }));
    const pod = new PodTokens({ clock }, { subresource }, { metadata: {}, spec: {} });
    const controllers = new ControllerAccounts({ clock }, { resource: () => ({ subresource }) });
    const requests = [];
    for (offset of [aheadMillis, aheadMillis, 0, 0]) {
      elapsed += 120_000;
      await Promise.all([pod.get({}), controllers.ensureToken('job', new AbortController().signal)]);
      requests.push(subresource.mock.calls.length);
    }
    expect(requests).toEqual([2, 2, 4, 4]);
  });
});

it(
  'authenticates a client that connected before its certificate was valid',
  { timeout: 60_000 },
  async () => {
    const { ca, tls } = await createPki(backdateMillis + 2000);
    const server = createOsPlatform({ hostname: 'server', tls: await issueCertificate(ca, subject) });
    const handle = async ({ identity }) => ({
      status: identity ? 200 : 401,
      headers: {},
      body: Buffer.alloc(0),
    });
    const listener = await server.network.http.serve({ host: '127.0.0.1', port: 0 }, handle, {
      tls: 'mutual',
    });
    onTestFinished(() => listener.close());
    const client = createOsPlatform({ hostname: 'client', tls });
    const get = () => httpGet(client, listener.address, '/', { tls: 'mutual', isShared: true });
    await expect.poll(get, { timeout: 30_000 }).toMatchObject({ status: 200 });
    expect(isValidNow(new X509Certificate(tls.cert))).toBe(true);
  },
);
