import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { tlsFiles } from '../../platform/os/net/tls.ts';
import type { Platform } from '../../platform/platform.ts';
import { validityOf, type Validity } from './validity.ts';

/** Registers the age and remaining lifetime of every certificate below `pkiDirectory`. Each scrape reads the files. */
export function addCertificateMetrics({ metrics }: Platform, pkiDirectory: string): void {
  const add = (name: string, help: string, field: keyof Validity): void =>
    metrics?.labelled(name, help, 'gauge', ['file'], () =>
      listCertificates(pkiDirectory).flatMap((file) => {
        const validity = readValidity(join(pkiDirectory, file));
        return validity === undefined ? [] : [[[file], validity[field]] as const];
      }),
    );
  add(
    'drydock_certificate_expiration_seconds',
    'Remaining lifetime of a certificate in the pki directory. It is negative once the certificate has expired.',
    'remainingSeconds',
  );
  add(
    'drydock_certificate_age_seconds',
    'Time since a certificate in the pki directory became valid. It is negative if it is not valid yet.',
    'ageSeconds',
  );
}

/** Like `addCertificateMetrics`, and also reports a node's two certificates under the upstream kubelet's names. */
export function addNodeCertificateMetrics(platform: Platform, pkiDirectory: string): void {
  addCertificateMetrics(platform, pkiDirectory);
  for (const [kind, file] of Object.entries({ client: tlsFiles.cert, server: tlsFiles.servingCert })) {
    platform.metrics?.gauge(
      `kubelet_certificate_manager_${kind}_ttl_seconds`,
      `Remaining lifetime of the kubelet's ${kind} certificate.`,
      () => readValidity(join(pkiDirectory, file))?.remainingSeconds,
    );
  }
}

function listCertificates(directory: string): readonly string[] {
  try {
    return readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) =>
      name.endsWith('.crt'),
    );
  } catch {
    return [];
  }
}

/** Returns undefined for a missing or corrupt file, which must not fail the scrape. */
function readValidity(path: string): Validity | undefined {
  try {
    return validityOf(new X509Certificate(readFileSync(path)));
  } catch {
    return undefined;
  }
}
