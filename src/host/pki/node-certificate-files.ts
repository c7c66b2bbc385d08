/** Stores a node's certificates in its PKI directory. */

import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import type { NodeCertificate, NodeCertificateStore } from '../../cluster/certificates/node-certificates.ts';
import { proxyComponent } from '../../cluster/settings.ts';
import { clockRemedy } from '../../platform/errors.ts';
import { nextSuffix, tlsFiles } from '../../platform/os/net/tls.ts';
import { renameDurably, writeFileAtomically } from '../files/atomic-file.ts';
import { loadRenewedCertificates } from './certificates.ts';
import { isValidNow } from './validity.ts';

const locations = {
  serving: { subdirectory: '', cert: tlsFiles.servingCert, key: tlsFiles.servingKey },
  client: { subdirectory: '', cert: tlsFiles.cert, key: tlsFiles.key },
  proxy: { subdirectory: proxyComponent, cert: tlsFiles.cert, key: tlsFiles.key },
} as const;

export function nodeCertificateFiles(pkiDirectory: string): NodeCertificateStore {
  return {
    // Import lazily: the X.509 library takes 200 ms to load, and an agent needs it only once every few
    // months.
    createRequest: async (subject) =>
      (await import('../../platform/os/crypto/pki.ts')).requestCertificate(subject),
    save(kind, issued) {
      requireValid(kind, new X509Certificate(issued.cert));
      const { subdirectory } = locations[kind];
      if (subdirectory !== '') {
        const ca = readFileSync(join(pkiDirectory, tlsFiles.ca), 'utf8');
        writeFileAtomically(join(pkiDirectory, subdirectory, tlsFiles.ca), ca);
      }
      saveNodeCertificate(pkiDirectory, kind, issued);
      loadRenewedCertificates();
    },
    isDue: (kind, nowMillis) => isDue(pkiDirectory, kind, nowMillis),
    expiryMillis(kind) {
      const certificate = readNodeCertificate(pkiDirectory, kind);
      return certificate && Date.parse(certificate.validTo);
    },
    serves(address) {
      const certificate = readNodeCertificate(pkiDirectory, 'serving');
      return (
        (isIP(address) === 0 ? certificate?.checkHost(address) : certificate?.checkIP(address)) !== undefined
      );
    },
    isLegacy: (kind) => isLegacyCertificate(pkiDirectory, kind),
  };
}

/** A certificate from a server with a wrong clock would lock the node out once that clock is corrected. */
function requireValid(kind: NodeCertificate, certificate: X509Certificate): void {
  if (isValidNow(certificate)) return;
  throw new UserError(
    `the new ${kind} certificate is valid from ${certificate.validFrom} to ${certificate.validTo}, but this host's clock shows ${new Date().toISOString()}: ${clockRemedy}`,
  );
}

/** Replaces a certificate and its key. `finishRenewals` completes this after a crash. */
export function saveNodeCertificate(
  pkiDirectory: string,
  kind: NodeCertificate,
  issued: { readonly cert: string; readonly key: string },
): void {
  const { subdirectory, cert, key } = locations[kind];
  const certPath = join(pkiDirectory, subdirectory, cert);
  writeFileAtomically(certPath + nextSuffix, issued.cert);
  writeFileAtomically(join(pkiDirectory, subdirectory, key), issued.key);
  renameDurably(certPath + nextSuffix, certPath);
}

/** Returns the stored certificate, if there is one. */
export function readNodeCertificate(
  pkiDirectory: string,
  kind: NodeCertificate,
): X509Certificate | undefined {
  const { subdirectory, cert } = locations[kind];
  const path = join(pkiDirectory, subdirectory, cert);
  return existsSync(path) ? new X509Certificate(readFileSync(path)) : undefined;
}

/**
 * Reports whether the certificate is a server certificate signed by the cluster CA, as issued before the
 * kubelet serving CA existed.
 */
export function isLegacyCertificate(pkiDirectory: string, kind: NodeCertificate): boolean {
  const certificate = readNodeCertificate(pkiDirectory, kind);
  const clusterCa = new X509Certificate(readFileSync(join(pkiDirectory, tlsFiles.ca)));
  return certificate?.subjectAltName !== undefined && certificate.verify(clusterCa.publicKey);
}

/** Reports whether the client certificate in a PKI directory has expired or is not valid yet. */
export function hasUntimelyCertificate(pkiDirectory: string): boolean {
  const certificate = readNodeCertificate(pkiDirectory, 'client');
  return certificate !== undefined && !isValidNow(certificate);
}

/**
 * Reports whether the certificate is not valid yet, or 70 to 90% of its lifetime has passed. The jitter spreads out the
 * nodes' renewals.
 */
export function isDue(pkiDirectory: string, kind: NodeCertificate, nowMillis: number): boolean {
  const certificate = readNodeCertificate(pkiDirectory, kind);
  // Agents of `drydock up` from earlier releases have no serving certificate.
  if (certificate === undefined) return true;
  const { validFrom, validTo, serialNumber } = certificate;
  const [from, to] = [Date.parse(validFrom), Date.parse(validTo)];
  // The jitter comes from the serial number, so that it is constant for each certificate.
  const renewalFraction = 0.7 + 0.2 * (Number.parseInt(serialNumber.slice(-4), 16) / 0xffff);
  return nowMillis < from || nowMillis >= from + (to - from) * renewalFraction;
}
