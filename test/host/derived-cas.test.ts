import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { rejectNodeServers } from '../../src/host/pki/certificates.ts';
import { deriveCa, derivedCas, ensureCaCertificate, readClusterCa } from '../../src/host/pki/derived-cas.ts';
import { ensureFrontProxyCertificate } from '../../src/host/pki/front-proxy.ts';
import { nodeCertificates } from '../../src/cluster/certificates/node-certificates.ts';
import { isLegacyCertificate, saveNodeCertificate } from '../../src/host/pki/node-certificate-files.ts';
import { createSigner } from '../../src/host/pki/server-signer.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import {
  createAuthority,
  issueCertificate,
  loadAuthority,
  requestCertificate,
} from '../../src/platform/os/crypto/pki.ts';
import { loadTlsMaterial } from '../../src/platform/os/net/tls.ts';
import { loadOrPlan } from '../../src/host/supervisor/cluster-files.ts';
import { prepareCertificates } from '../../src/host/supervisor/cluster-certificates.ts';

const root = mkdtempSync(join(tmpdir(), 'drydock-cas-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));
const authority = await createAuthority(join(root, 'ca'));
const cluster = readClusterCa(join(root, 'ca'))!;
const node = { commonName: 'system:node:n1', organizations: ['system:nodes'], hosts: ['127.0.0.1'] };
const hourMillis = 3_600_000;

const keyHashOf = (pem: string) =>
  createHash('sha256')
    .update(new X509Certificate(pem).publicKey.export({ type: 'spki', format: 'der' }))
    .digest('hex');
const isSignedBy = (pem: string, ca: string) =>
  new X509Certificate(pem).verify(new X509Certificate(ca).publicKey);

/** Connects to a server that presents `server`, as a client that trusts `ca`. Returns the error, or `ok`. */
async function connect(server, ca: string, { policy = {}, tls = 'mutual', isShared = false } = {}) {
  const body = new Uint8Array(0);
  const listener = await createOsPlatform({ hostname: 'server', tls: { ...server, ca } }).network.http.serve(
    { host: '127.0.0.1', port: 0 },
    async () => ({ status: 204, headers: {}, body }),
    { tls: 'mutual' },
  );
  try {
    const { http } = createOsPlatform({ hostname: 'client', tls: { ca, cert: '', key: '', policy } }).network;
    await http.request(listener.address, { method: 'GET', path: '/', headers: {}, body }, { tls, isShared });
    return 'ok';
  } catch (error) {
    return `${error.code}: ${error.message}`;
  } finally {
    await listener.close();
  }
}

async function signServing() {
  const { request, key } = await requestCertificate(node);
  const cert = await createSigner(cluster)(Buffer.from(request.replaceAll(/-----.*/g, ''), 'base64'), {
    signerName: 'kubernetes.io/kubelet-serving',
    usages: ['digital signature', 'server auth'],
    notBeforeMillis: Date.now() - 1000,
    notAfterMillis: Date.now() + 100 * hourMillis,
  });
  return { cert, key };
}

describe('derived CAs', () => {
  it('keep their keys across releases', async () => {
    // The P-256 test key of RFC 6979, A.2.5.
    const [d, x, y] = [
      'C9AFA9D845BA75166B5C215767B1D6934E50C3DB36E89B127B8A622B120F6721',
      '60FED4BA255A9D31C961EB74C6356D68C049B8923B61FA6CE669622E60F29FB6',
      '7903FE1008B8BC99A41AE9E95628BC64F2F1B20C2D7E9F5177A3C294D4462299',
    ].map((hex) => Buffer.from(hex, 'hex').toString('base64url'));
    const key = createPrivateKey({ key: { kty: 'EC', crv: 'P-256', d, x, y }, format: 'jwk' });
    for (const type of ['pkcs8', 'sec1'] as const) {
      const known = { cert: cluster.cert, key: key.export({ type, format: 'pem' }).toString() };
      expect(keyHashOf((await deriveCa(known, derivedCas.kubeletServing)).certificatePem)).toBe(
        '9869148850e2ced12fa91481239dcf3fdd9db4baa91e5a96a9ac5acdcccfad70',
      );
      expect(keyHashOf((await deriveCa(known, derivedCas.frontProxy)).certificatePem)).toBe(
        'ef3091a3ef13d7327cc2d7e5fcb4e6bf473779c388a297142b477a04be0b5854',
      );
    }
  });

  it('are stored once, and replaced when corrupt or from another cluster', async () => {
    const pki = join(root, 'stored');
    const ensure = (ca = cluster) => ensureCaCertificate(pki, ca, derivedCas.kubeletServing);
    const first = await ensure();
    expect(await ensure()).toBe(first);
    writeFileSync(join(pki, derivedCas.kubeletServing.file), 'damaged');
    expect(keyHashOf(await ensure())).toBe(keyHashOf(first));
    await createAuthority(join(root, 'other'));
    expect(keyHashOf(await ensure(readClusterCa(join(root, 'other'))))).not.toBe(keyHashOf(first));
  });

  it("let each server's front-proxy certificate verify against the CA certificate of any other", async () => {
    const one = await ensureFrontProxyCertificate(join(root, 's1'), cluster);
    const two = await ensureFrontProxyCertificate(join(root, 's2'), cluster);
    expect([isSignedBy(one.cert, two.ca), isSignedBy(one.cert, cluster.cert)]).toEqual([true, false]);
    expect((await ensureFrontProxyCertificate(join(root, 's1'), cluster)).cert).toBe(one.cert);
  });
});

describe('a kubelet serving certificate', () => {
  it('is accepted by clients of the kubelet serving CA, and rejected by clients of the cluster CA', async () => {
    const serving = await signServing();
    const kubeletCa = await ensureCaCertificate(join(root, 's1'), cluster, derivedCas.kubeletServing);
    expect(await connect(serving, kubeletCa)).toBe('ok');
    expect(await connect(serving, cluster.cert)).toMatch(/^EUNTRUSTED/);
    expect(await connect({ ...serving, cert: serving.cert + kubeletCa }, cluster.cert)).toMatch(
      /^EUNTRUSTED/,
    );
  });

  it.each([
    ['mutual', false],
    ['mutual', true],
    ['unnamed', false],
    ['unnamed', true],
  ])("signed by the cluster CA is rejected by drydock's clients (%s, shared: %s)", async (tls, isShared) => {
    const options = { policy: rejectNodeServers, tls, isShared };
    const server = { ...node, commonName: 'system:server:s1', organizations: ['system:masters'] };
    const serverAt = (host: string) => issueCertificate(authority, { ...server, hosts: [host] });
    expect(await connect(await serverAt('127.0.0.1'), cluster.cert, options)).toBe('ok');
    expect(await connect(await serverAt('127.0.0.2'), cluster.cert, options)).toMatch(/^EUNTRUSTED/);
    expect(await connect(await issueCertificate(authority, node), cluster.cert, options)).toMatch(
      /^EUNTRUSTED/,
    );
  });

  it('signed by the cluster CA is rejected by store members', async () => {
    const tls = { ...(await issueCertificate(authority, node)) };
    const events = { message: () => {}, closed: () => {} };
    const { links } = createOsPlatform({ hostname: 'n1', tls }).network;
    const listener = await links.listen({ host: '127.0.0.1', port: 0 }, () => events);
    const member = createOsPlatform({ hostname: 's1', tls: { ...tls, policy: rejectNodeServers } });
    await expect(member.network.links.connect(listener.address, events)).rejects.toThrow(/system:nodes/);
    await listener.close();
  });
});

describe('the agents of drydock up', () => {
  it("hold no certificate that is accepted as a server's, and detect a legacy one that is", async () => {
    const directory = join(root, 'up');
    const plan = loadOrPlan(directory, { servers: '1', agents: '1', basePort: '6443', loopbackBlock: '96' });
    const { ca } = await prepareCertificates(directory, plan);
    const { pkiDirectory } = plan.agents[0]!;
    const { serving, ...client } = await loadTlsMaterial(pkiDirectory);
    expect(await connect(serving, ca)).toMatch(/^EUNTRUSTED/);
    for (const material of [client, await loadTlsMaterial(join(pkiDirectory, 'kube-proxy'))]) {
      expect(await connect(material, ca)).toMatch(/certificate purpose/);
    }
    const kubeletCa = readFileSync(
      join(plan.servers[0]!.pkiDirectory, derivedCas.kubeletServing.file),
      'utf8',
    );
    expect(await connect(serving, kubeletCa)).toBe('ok');
    const legacyKinds = () => nodeCertificates.filter((kind) => isLegacyCertificate(pkiDirectory, kind));
    expect(legacyKinds()).toEqual([]);
    saveNodeCertificate(
      pkiDirectory,
      'serving',
      await issueCertificate(await loadAuthority(join(directory, 'pki')), node),
    );
    expect(legacyKinds()).toEqual(['serving']);
  });
});
