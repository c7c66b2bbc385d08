import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { humanDuration } from '../../api/formats/duration.ts';
import { UserError } from '../../base/user-error.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { createComponentPlatform } from '../component.ts';
import {
  nodeCertificates,
  obtainCertificate,
  type NodeCertificate,
} from '../../cluster/certificates/node-certificates.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { hasUntimelyCertificate, nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { validityOf, type Validity } from '../pki/validity.ts';
import { clockRemedy, NetworkError } from '../../platform/errors.ts';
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
  const future = certificates.filter(({ ageSeconds }) => ageSeconds < 0);
  const early = future.find(({ file }) => isCa(file)) ?? future[0];
  if (early !== undefined) {
    // Only the CAs of earlier releases begin at the time of their creation.
    const replacement = isCa(early.file)
      ? 'If they are correct, wait until the CA is valid, or create the cluster again'
      : 'A running server or agent then replaces the certificate, or logs why it cannot';
    return {
      what,
      verdict: 'failed',
      found: `${early.file} is not valid yet: it begins in ${humanDuration(-early.ageSeconds * 1000)}, so the host's clock is behind, or the issuer's clock was ahead`,
      remedy: `${clockRemedy}. ${replacement}`,
    };
  }
  const [first] = certificates.toSorted((a, b) => a.remainingSeconds - b.remainingSeconds);
  if (first === undefined || first.remainingSeconds >= expiryWarningDays * daySeconds) return undefined;
  const { file, remainingSeconds } = first;
  const remedy = `renew it with \`drydock certs ${isCa(file) ? 'rotate-ca' : 'rotate'}\``;
  if (remainingSeconds >= 0) {
    const found = `${file} expires in ${Math.floor(remainingSeconds / daySeconds)} days`;
    return { what, verdict: 'lacking', found, remedy };
  }
  const found = `${file} expired ${humanDuration(-remainingSeconds * 1000)} ago`;
  return { what, verdict: 'failed', found, remedy: `if the host's clock is correct, ${remedy}` };
}

function isCa(file: string): boolean {
  return file.endsWith('ca.crt');
}

/** Requests new client and serving certificates for an agent, authenticating with its current ones. */
export async function renewAgentCertificates(agent: AgentConfig): Promise<void> {
  const { nodeName, pkiDirectory, kubeletListen, apiServers } = agent;
  if (hasUntimelyCertificate(pkiDirectory)) {
    throw new UserError(
      `cannot renew the certificates of node ${nodeName}, because its client certificate is not valid at this time: ${clockRemedy}. The running agent then replaces it, or logs why it cannot`,
    );
  }
  const platform = await createComponentPlatform(nodeName, pkiDirectory);
  const client = createApiClient(platform, {
    servers: apiServers,
    tls: 'mutual',
    userAgent: 'drydock-certs',
  });
  const store = nodeCertificateFiles(pkiDirectory);
  const requester = { clock: platform.clock, client, store, nodeName, address: kubeletListen.host };
  // The client moves on from a server that is down, but does not repeat a write. A second signing request is harmless.
  const obtain = async (kind: NodeCertificate, attemptsLeft: number): Promise<void> => {
    try {
      await obtainCertificate(requester, kind);
    } catch (error) {
      if (!(error instanceof NetworkError) || attemptsLeft <= 1) throw error;
      await obtain(kind, attemptsLeft - 1);
    }
  };
  for (const kind of nodeCertificates) await obtain(kind, apiServers.length);
}
