/** Generates join tokens and computes the CA pin that they contain. */

import { createHash, randomInt, X509Certificate } from 'node:crypto';
import { hostname } from 'node:os';

import type { DiscoveryAdapters } from '../../cluster/join/discovery.ts';
import type { JoinToken } from '../../cluster/join/join-token.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { rejectNodeServers } from './certificates.ts';

const alphabet = 'abcdefghijklmnopqrstuvwxyz0123456789';

/** Generates a token for the cluster whose CA certificate, in PEM, is `ca`. */
export function newJoinToken(ca: string): JoinToken {
  const randomText = (length: number): string =>
    Array.from({ length }, () => alphabet[randomInt(alphabet.length)]).join('');
  return { id: randomText(6), secret: randomText(16), pin: pinOf(ca) };
}

/** Returns the SHA-256 of the CA's public key, in hex. Throws if `ca` is not a certificate. */
export function pinOf(ca: string): string {
  const key = new X509Certificate(ca).publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(key).digest('hex');
}

export const discoveryAdapters: DiscoveryAdapters = {
  pinOf,
  platformTrusting: (ca) =>
    createOsPlatform({
      hostname: hostname(),
      tls:
        ca === undefined
          ? { ca: '', cert: '', key: '' }
          : { ca, cert: '', key: '', policy: rejectNodeServers },
    }),
};
