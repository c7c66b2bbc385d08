/** The identity with which the API server forwards requests to aggregated API servers. */

import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';

import type { RequestHeaderOptions } from '../../apiserver/authentication/request-header.ts';
import type { TlsMaterial } from '../../platform/network.ts';
import { loadCertificate } from './certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { deriveCa, derivedCas, ensureCaCertificate, type ClusterCa } from './derived-cas.ts';
import { isValidNow } from './validity.ts';

/** The common name of the client certificate, as in kubeadm. */
const clientName = 'front-proxy-client';

export function frontProxyDirectoryOf(pkiDirectory: string): string {
  return join(pkiDirectory, 'front-proxy');
}

/**
 * Returns the settings by which aggregated API servers authenticate forwarded requests. `ca` is the
 * front-proxy CA in PEM.
 */
export function requestHeaderOf(ca: string): RequestHeaderOptions {
  return {
    ca,
    allowedNames: [clientName],
    usernameHeaders: ['X-Remote-User'],
    uidHeaders: ['X-Remote-Uid'],
    groupHeaders: ['X-Remote-Group'],
    extraHeadersPrefix: ['X-Remote-Extra-'],
  };
}

/** Issues and stores a new client certificate. */
export async function issueFrontProxyCertificate(
  pkiDirectory: string,
  cluster: ClusterCa,
): Promise<TlsMaterial> {
  const { issueCertificate, saveTlsMaterial } = await import('../../platform/os/crypto/pki.ts');
  const ca = await ensureCaCertificate(pkiDirectory, cluster, derivedCas.frontProxy);
  const request = { commonName: clientName, organizations: [], hosts: [] };
  const material = {
    ...(await issueCertificate(await deriveCa(cluster, derivedCas.frontProxy), request)),
    ca,
  };
  await saveTlsMaterial(frontProxyDirectoryOf(pkiDirectory), material);
  return material;
}

/** Returns the stored client certificate. Issues one if it is missing, as after an upgrade, or invalid. */
export async function ensureFrontProxyCertificate(
  pkiDirectory: string,
  cluster: ClusterCa,
): Promise<TlsMaterial> {
  await ensureCaCertificate(pkiDirectory, cluster, derivedCas.frontProxy);
  try {
    const stored = loadCertificate(clientName, frontProxyDirectoryOf(pkiDirectory));
    if (isValidNow(new X509Certificate(stored.cert))) return stored;
  } catch (error) {
    if (!(error instanceof UserError)) throw error;
  }
  return issueFrontProxyCertificate(pkiDirectory, cluster);
}
