import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';

import type { ApiClient } from '../../client/api-client.ts';
import { certificateSigningRequests } from '../../client/resources.ts';
import { nextSuffix, tlsFiles } from '../../platform/os/tls.ts';
import { writeFileAtomically } from '../../host/files/atomic-file.ts';
import { UserError } from '../../base/user-error.ts';
import { proxyComponent } from '../../host/supervisor/cluster-plan.ts';

/**
 * The certificates of a node: by `client` API servers know it, by `serving` it is known to them, and by `proxy` they know what routes its
 * Services and keeps its NetworkPolicies, and so reads more than a node may.
 */
const kinds = {
  // First, because an agent of `drydock up` serves with its client certificate until it has this one.
  serving: {
    folder: '',
    signerName: 'kubernetes.io/kubelet-serving',
    usages: ['digital signature', 'server auth'],
    files: [tlsFiles.servingCert, tlsFiles.servingKey],
  },
  client: {
    folder: '',
    signerName: 'kubernetes.io/kube-apiserver-client-kubelet',
    usages: ['digital signature', 'client auth'],
    files: [tlsFiles.cert, tlsFiles.key],
  },
  proxy: {
    folder: proxyComponent,
    signerName: 'kubernetes.io/kube-apiserver-client',
    usages: ['digital signature', 'client auth'],
    files: [tlsFiles.cert, tlsFiles.key],
  },
} as const;

export type NodeCertificate = keyof typeof kinds;
export const nodeCertificates = Object.keys(kinds) as readonly NodeCertificate[];

const patienceMillis = 60_000;
const pollMillis = 50;

/**
 * Asks the cluster for a certificate of the node, as whoever `client` is, waits for it and keeps it with its key in `pkiDirectory`. One
 * that was never fetched is forgotten by the cluster after a while. Returns without a certificate when `signal` aborts.
 *
 * @throws UserError when it is refused, or nobody approves it. Rejects with ApiError or NetworkError
 */
export async function obtainCertificate(
  client: ApiClient,
  kind: NodeCertificate,
  {
    nodeName,
    hosts,
    pkiDirectory,
  }: { readonly nodeName: string; readonly hosts: readonly string[]; readonly pkiDirectory: string },
  signal?: AbortSignal,
): Promise<void> {
  const { folder, signerName, usages } = kinds[kind];
  // What makes requests takes a fifth of a second to load, and an agent needs it once in months.
  const { requestCertificate } = await import('../../platform/os/pki.ts');
  const { request, key } = await requestCertificate({
    ...(kind === 'proxy'
      ? { commonName: `system:${proxyComponent}`, organizations: [] }
      : { commonName: `system:node:${nodeName}`, organizations: ['system:nodes'] }),
    hosts: kind === 'serving' ? hosts : [],
  });
  const requests = client.resource(certificateSigningRequests);
  const { metadata } = await requests.create({
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { generateName: 'node-csr-' },
    spec: { request: Buffer.from(request).toString('base64'), signerName, usages },
  });
  const until = performance.now() + patienceMillis;
  for (;;) {
    if (signal?.aborted === true) return;
    const { status } = await requests.get(metadata.name);
    if (status?.certificate !== undefined) {
      const directory = join(pkiDirectory, folder);
      if (directory !== pkiDirectory) {
        writeFileAtomically(
          join(directory, tlsFiles.ca),
          readFileSync(join(pkiDirectory, tlsFiles.ca), 'utf8'),
        );
      }
      saveNodeCertificate(pkiDirectory, kind, {
        cert: Buffer.from(status.certificate, 'base64').toString(),
        key,
      });
      return;
    }
    const refusal = status?.conditions?.find(({ type }) => type === 'Denied' || type === 'Failed');
    if (refusal !== undefined) {
      throw new UserError(
        `the cluster refuses ${nodeName} a ${kind} certificate: ${refusal.message ?? refusal.reason ?? refusal.type}`,
      );
    }
    if (performance.now() > until) {
      throw new UserError(
        `nobody has signed the ${kind} certificate of ${nodeName} within ${patienceMillis / 1000} s: see \`kubectl describe csr ${metadata.name}\`, and approve it with \`kubectl certificate approve ${metadata.name}\` if it is right`,
      );
    }
    await new Promise((resume) => {
      setTimeout(resume, pollMillis);
    });
  }
}

/** Replaces a certificate and its key. `finishRenewals` completes this after a crash. */
export function saveNodeCertificate(
  pkiDirectory: string,
  kind: NodeCertificate,
  { cert, key }: { readonly cert: string; readonly key: string },
): void {
  const { folder, files } = kinds[kind];
  const certPath = join(pkiDirectory, folder, files[0]);
  writeFileAtomically(certPath + nextSuffix, cert);
  writeFileAtomically(join(pkiDirectory, folder, files[1]), key);
  renameSync(certPath + nextSuffix, certPath);
}

/** The stored certificate, if there is one. */
export function readNodeCertificate(
  pkiDirectory: string,
  kind: NodeCertificate,
): X509Certificate | undefined {
  const { folder, files } = kinds[kind];
  const path = join(pkiDirectory, folder, files[0]);
  return existsSync(path) ? new X509Certificate(readFileSync(path)) : undefined;
}

/** Whether clients of the cluster CA accept the certificate for a server, as they did before the kubelet serving CA. */
export function isLegacyCertificate(pkiDirectory: string, kind: NodeCertificate): boolean {
  const certificate = readNodeCertificate(pkiDirectory, kind);
  const clusterCa = new X509Certificate(readFileSync(join(pkiDirectory, tlsFiles.ca)));
  return certificate?.subjectAltName !== undefined && certificate.verify(clusterCa.publicKey);
}

/** Whether so much of a certificate's life is over that it should be renewed: between 70 and 90 %, so that not all nodes ask at once. */
export function isDue(pkiDirectory: string, kind: NodeCertificate, nowMillis: number): boolean {
  const certificate = readNodeCertificate(pkiDirectory, kind);
  // Agents of `drydock up` from earlier releases have no serving certificate.
  if (certificate === undefined) return true;
  const { validFrom, validTo, serialNumber } = certificate;
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
  // Each certificate has a moment of its own.
  const share = 0.7 + 0.2 * (Number.parseInt(serialNumber.slice(-4), 16) / 0xffff);
  return nowMillis >= from + (to - from) * share;
}
