import { X509Certificate } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { createApiClient } from '../../client/http-api-client.ts';
import { createComponentPlatform } from '../component.ts';
import { nodeCertificates, obtainCertificate } from '../../cluster/certificates/node-certificates.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { nodeCertificateFiles } from '../pki/node-certificate-files.ts';

const dayMillis = 24 * 60 * 60 * 1000;
interface CertificateInfo {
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
      const { subject, validTo } = new X509Certificate(readFileSync(file));
      const expiryMillis = Date.parse(validTo);
      return {
        file,
        of: /CN=(.*)/.exec(subject)?.[1] ?? subject,
        ends: new Date(expiryMillis).toISOString(),
        days: Math.floor((expiryMillis - Date.now()) / dayMillis),
      };
    });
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
