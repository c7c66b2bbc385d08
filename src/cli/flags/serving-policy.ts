import { ciphersOf } from '../../host/pki/tls-files.ts';
import type { TlsPolicy } from '../../platform/network.ts';
import { listValue, type FlagValues } from './flag-set.ts';

/** Reads the TLS versions and cipher suites that a Kubernetes component serves. @throws UserError */
export function readServingPolicy(flags: FlagValues<'tls-cipher-suites' | 'tls-min-version'>): TlsPolicy {
  const suites = listValue(flags['tls-cipher-suites']);
  return {
    // Node's OpenSSL does not support versions older than 1.2.
    minVersion: flags['tls-min-version'] === 'VersionTLS13' ? 'TLSv1.3' : 'TLSv1.2',
    ...(suites.length > 0 && { ciphers: ciphersOf('tls-cipher-suites', suites) }),
  };
}
