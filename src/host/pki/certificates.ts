import { createPrivateKey, X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { reloadNow } from '../../base/reloadable.ts';
import { DiskError } from '../../platform/errors.ts';
import type { TlsPolicy } from '../../platform/network.ts';
import { loadReloadable } from '../../platform/os/disk/reloaded-files.ts';
import { loadTlsMaterial, nextSuffix, tlsFiles, type TlsMaterial } from '../../platform/os/net/tls.ts';
import { UserError } from '../../base/user-error.ts';
import { certificateBlocks } from '../../base/pem.ts';
import { isKeyPair } from './key-pair.ts';

/**
 * The TLS policy for connections to API servers and store members. It rejects node certificates: earlier
 * releases signed kubelet serving certificates with the cluster CA, for addresses that the node chose, so the
 * CA's signature alone does not identify a server.
 */
export const rejectNodeServers: TlsPolicy = { rejectedServerGroup: 'system:nodes' };

/**
 * Loads a process's certificate and verifies that it matches its key and CA, because a later handshake
 * failure would not identify the cause.
 *
 * @throws UserError naming the file, the problem and the remedy
 */
export function loadCertificate(owner: string, directory: string): TlsMaterial {
  const remedy = `remove ${directory} and run \`drydock up\` or \`drydock init\` to issue a new certificate`;
  let material: TlsMaterial;
  try {
    material = loadTlsMaterial(directory);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new UserError(`${owner} has no certificate (${error.message}): ${remedy}`, { cause: error });
  }
  const read = <T>(name: string, parse: () => T): T => {
    try {
      return parse();
    } catch (error) {
      throw new UserError(`${directory}/${name} is corrupt (invalid PEM): ${remedy}`, { cause: error });
    }
  };
  read(tlsFiles.ca, () => new X509Certificate(material.ca));
  const certificate = read(tlsFiles.cert, () => new X509Certificate(material.cert));
  const key = read(tlsFiles.key, () => createPrivateKey(material.key));
  if (!certificate.checkPrivateKey(key)) {
    throw new UserError(`${directory}/${tlsFiles.key} does not match ${tlsFiles.cert}: ${remedy}`);
  }
  if (!read(tlsFiles.ca, () => isSignedByAny(certificate, material.ca))) {
    throw new UserError(`${directory}/${tlsFiles.cert} is not signed by the CA in ${tlsFiles.ca}: ${remedy}`);
  }
  return { ...material, policy: rejectNodeServers };
}

/** Reports whether one of the CAs in a PEM bundle has signed the certificate. */
export function isSignedByAny(certificate: X509Certificate, bundle: string): boolean {
  return certificateBlocks(bundle).some((ca) => certificate.verify(new X509Certificate(ca).publicKey));
}

/** Each watched certificate, with its directory. */
const watched = new Map<TlsMaterial, string>();

/** Makes every `watchCertificate` check now. For a process that has renewed a certificate itself. */
export function loadRenewedCertificates(): void {
  for (const tls of watched.keys()) reloadNow(tls);
}

/** Like `loadRenewedCertificates`, but rejects with UserError unless this thread now uses the files below `root`. */
export async function reloadCertificates(root = '/'): Promise<void> {
  for (const [{ updates }, directory] of watched) {
    const error = directory.startsWith(resolve(root)) ? updates?.check() : undefined;
    if (error !== undefined) throw error;
  }
}

/** Like `loadCertificate`, and reloads the files when they or the `related` files in the directory change. */
export function watchCertificate(
  owner: string,
  directory: string,
  related: readonly string[] = [],
): TlsMaterial {
  const paths = [...Object.values(tlsFiles), ...related].map((name) => join(directory, name));
  const tls = loadReloadable<TlsMaterial>(paths, (previous) => {
    const material = loadCertificate(owner, directory);
    // An agent that is starting can still replace its serving certificate.
    if (previous !== undefined && material.serving !== undefined && !isKeyPair(material.serving))
      throw new UserError(`${directory}/${tlsFiles.servingKey} does not match ${tlsFiles.servingCert}`);
    return material;
  });
  watched.set(tls, resolve(directory));
  return tls;
}

/** Completes renewals under `directory` that crashed between writing the new key and its certificate. */
export function finishRenewals(directory: string): void {
  if (!existsSync(directory)) return;
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!name.endsWith(`.crt${nextSuffix}`)) continue;
    const next = join(directory, name);
    const cert = next.slice(0, -nextSuffix.length);
    const key = cert.replace(/crt$/, 'key');
    if (!existsSync(key)) continue;
    if (new X509Certificate(readFileSync(next)).checkPrivateKey(createPrivateKey(readFileSync(key))))
      renameSync(next, cert);
  }
}
