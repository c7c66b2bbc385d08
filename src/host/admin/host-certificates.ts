import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { humanDuration } from '../../api/formats/duration.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { createComponentPlatform } from '../component.ts';
import { nodeCertificates, obtainCertificate } from '../../cluster/certificates/node-certificates.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { validityOf, type Validity } from '../pki/validity.ts';
import { clockRemedy } from './clock-problems.ts';
import type { Finding } from './finding.ts';

const daySeconds = 24 * 60 * 60;
/** Automatic renewal happens much earlier, so a certificate this close to expiry is not being renewed. */
export const expiryWarningDays = 14;

interface CertificateInfo extends Validity {
  readonly file: string;
  readonly of: string;
  /** Expiry time in RFC 3339 format. */
  readonly ends: string;
  readonly days: number;
}

/** Returns the subject and expiry of every .crt file under `directory`, as printed by `certs check --json`. */
export function findCertificates(directory: string): readonly CertificateInfo[] {
  if (!existsSync(directory)) return [];
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.crt'))
    .map((name) => {
      const file = join(directory, name);
      const certificate = new X509Certificate(readFileSync(file));
      const { subject, validTo } = certificate;
      const validity = validityOf(certificate);
      return {
        file,
        of: /CN=(.*)/.exec(subject)?.[1] ?? subject,
        ends: new Date(validTo).toISOString(),
        days: Math.floor(validity.remainingSeconds / daySeconds),
        ...validity,
      };
    });
}

/** Returns the most serious problem of a host's certificates, if there is one. */
export function certificateProblem(
  certificates: readonly (Validity & { readonly file: string })[],
): Finding | undefined {
  const what = 'certificate';
  const early = certificates.find(({ ageSeconds }) => ageSeconds < 0);
  if (early !== undefined) {
    return {
      what,
      verdict: 'failed',
      found: `${early.file} is not valid yet: it begins in ${humanDuration(-early.ageSeconds * 1000)}, so the host's clock is behind, or the issuer's clock was ahead`,
      remedy: `${clockRemedy}. A running server or agent then replaces the certificate, or logs why it cannot`,
    };
  }
  const [first] = certificates.toSorted((a, b) => a.remainingSeconds - b.remainingSeconds);
  if (first === undefined || first.remainingSeconds >= expiryWarningDays * daySeconds) return undefined;
  const { file, remainingSeconds } = first;
  const remedy = `renew it with \`drydock certs ${file.endsWith('ca.crt') ? 'rotate-ca' : 'rotate'}\``;
  if (remainingSeconds >= 0) {
    const found = `${file} expires in ${Math.floor(remainingSeconds / daySeconds)} days`;
    return { what, verdict: 'lacking', found, remedy };
  }
  const found = `${file} expired ${humanDuration(-remainingSeconds * 1000)} ago`;
  return { what, verdict: 'failed', found, remedy: `if the host's clock is correct, ${remedy}` };
}

/** Requests new client and serving certificates for an agent, authenticating with its current ones. */
export async function renewAgentCertificates(agent: AgentConfig): Promise<void> {
  const { nodeName, pkiDirectory, kubeletListen, apiServers } = agent;
  const platform = await createComponentPlatform(nodeName, pkiDirectory);
  const client = createApiClient(platform, {
    servers: apiServers,
    tls: 'mutual',
    userAgent: 'drydock-certs',
  });
  const store = nodeCertificateFiles(pkiDirectory);
  const requester = { clock: platform.clock, client, store, nodeName, address: kubeletListen.host };
  for (const kind of nodeCertificates) await obtainCertificate(requester, kind);
}
