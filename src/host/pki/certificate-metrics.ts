import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { tlsFiles } from '../../platform/os/net/tls.ts';
import type { Platform } from '../../platform/platform.ts';

/** Registers the remaining lifetime of every certificate below `pkiDirectory`. The files are read on each scrape. */
export function addCertificateMetrics({ metrics }: Platform, pkiDirectory: string): void {
  metrics?.labelled(
    'drydock_certificate_expiration_seconds',
    'Remaining lifetime of a certificate in the pki directory. It is negative once the certificate has expired.',
    'gauge',
    ['file'],
    () =>
      listCertificates(pkiDirectory).flatMap((file) => {
        const seconds = remainingSeconds(join(pkiDirectory, file));
        return seconds === undefined ? [] : [[[file], seconds] as const];
      }),
  );
}

/** Like `addCertificateMetrics`, and also reports a node's two certificates under the upstream kubelet's names. */
export function addNodeCertificateMetrics(platform: Platform, pkiDirectory: string): void {
  addCertificateMetrics(platform, pkiDirectory);
  for (const [kind, file] of Object.entries({ client: tlsFiles.cert, server: tlsFiles.servingCert })) {
    platform.metrics?.gauge(
      `kubelet_certificate_manager_${kind}_ttl_seconds`,
      `Remaining lifetime of the kubelet's ${kind} certificate.`,
      () => remainingSeconds(join(pkiDirectory, file)),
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
function remainingSeconds(path: string): number | undefined {
  try {
    return Math.floor((Date.parse(new X509Certificate(readFileSync(path)).validTo) - Date.now()) / 1000);
  } catch {
    return undefined;
  }
}
