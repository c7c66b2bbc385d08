import { join } from 'node:path';

import type { ServerTls } from '../../../platform/http.ts';
import { isUnixSocket, type TlsPolicy } from '../../../platform/network.ts';
import type { TlsMaterial } from '../../../platform/os/net/tls.ts';
import type { EtcdFlags, EtcdUrl } from './flags.ts';
import { listValue } from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';
import { certificateHosts, checkTlsParts, ciphersOf, ensureSelfSigned } from '../../../host/pki/tls-files.ts';
import { readTextFile } from '../../../host/files/input-file.ts';

const daysPerYear = 365;

/** Reads the TLS settings for client connections. */
export async function readClientTls(
  flags: EtcdFlags,
  dataDirectory: string,
  hosts: readonly string[],
): Promise<ServerTls> {
  const allowedHosts = parseAllowList(flags['client-cert-allowed-hostname']);
  const requiresClientCert = flags['client-cert-auth'] === true;
  if (allowedHosts !== undefined && !requiresClientCert) {
    throw usageError('--client-cert-allowed-hostname requires --client-cert-auth');
  }
  if (requiresClientCert && flags['trusted-ca-file'] === undefined)
    throw usageError('--client-cert-auth requires --trusted-ca-file');
  const policy = readPolicy(flags, 'client-crl-file', {
    ...(allowedHosts !== undefined && { allowedHosts }),
  });
  const keyPair =
    flags['auto-tls'] === true && flags['cert-file'] === undefined && flags['key-file'] === undefined
      ? await loadSelfSigned(flags, join(dataDirectory, 'fixtures', 'client'), hosts)
      : { cert: readFlag(flags, 'cert-file'), key: readFlag(flags, 'key-file') };
  const clientCertificates = requiresClientCert
    ? 'required'
    : flags['trusted-ca-file'] === undefined
      ? 'none'
      : 'asked';
  const ca = flags['trusted-ca-file'] === undefined ? '' : readFlag(flags, 'trusted-ca-file');
  const material = { ...keyPair, ca, clientCertificates, policy } as const;
  checkMaterial(material, '');
  return material;
}

/** Reads the TLS settings for peer connections, which apply in both directions. */
export async function readPeerTls(
  flags: EtcdFlags,
  dataDirectory: string,
  hosts: readonly string[],
): Promise<TlsMaterial> {
  const allowedHosts = parseAllowList(flags['peer-cert-allowed-hostname']);
  const allowedNames = parseAllowList(flags['peer-cert-allowed-cn']);
  if (allowedHosts !== undefined && allowedNames !== undefined) {
    throw usageError('--peer-cert-allowed-cn and --peer-cert-allowed-hostname are mutually exclusive');
  }
  const auto =
    flags['peer-auto-tls'] === true &&
    flags['peer-cert-file'] === undefined &&
    flags['peer-key-file'] === undefined;
  const policy = readPolicy(flags, 'peer-crl-file', {
    ...(allowedHosts !== undefined && { allowedHosts }),
    ...(allowedNames !== undefined && { allowedNames }),
    ...(auto && { unchecked: true }),
  });
  if (auto) {
    if ((allowedHosts ?? allowedNames) !== undefined || flags['peer-client-cert-auth'] === true) {
      throw usageError(
        '--peer-auto-tls cannot verify peers: provide certificates and --peer-trusted-ca-file instead',
      );
    }
    return {
      ...(await loadSelfSigned(flags, join(dataDirectory, 'fixtures', 'peer'), hosts)),
      ca: '',
      policy,
    };
  }
  // Peers always verify each other, so without a CA every peer would be rejected.
  if (flags['peer-trusted-ca-file'] === undefined) {
    throw usageError('https peer URLs require --peer-trusted-ca-file');
  }
  const material: TlsMaterial = {
    cert: readFlag(flags, 'peer-cert-file'),
    key: readFlag(flags, 'peer-key-file'),
    ca: readFlag(flags, 'peer-trusted-ca-file'),
    policy,
  };
  checkMaterial(material, 'peer-');
  return material;
}

/** Validates the certificate, key, CA and CRL. @throws UserError naming the flag whose file is invalid */
function checkMaterial({ ca, cert, key, policy }: TlsMaterial, side: '' | 'peer-'): void {
  const crl = policy?.crl;
  checkTlsParts([
    [`${side}cert-file`, { cert }],
    [`${side}key-file`, { cert, key }],
    [`${side}trusted-ca-file`, ca === '' ? {} : { ca }],
    [side === '' ? 'client-crl-file' : 'peer-crl-file', crl === undefined ? {} : { crl }],
  ]);
}

/** Returns the hosts that a self-signed certificate must cover. */
export function hostsOf(urls: readonly EtcdUrl[]): readonly string[] {
  return certificateHosts(urls.flatMap(({ address }) => (isUnixSocket(address) ? [] : [address.host])));
}

function readFlag(flags: EtcdFlags, flag: keyof EtcdFlags): string {
  const path = flags[flag];
  if (typeof path !== 'string') throw usageError(`https URLs require --${flag}`);
  return readTextFile(flag, path);
}

function readPolicy(
  flags: EtcdFlags,
  crlFlag: 'client-crl-file' | 'peer-crl-file',
  others: TlsPolicy,
): TlsPolicy {
  const version = (text: string): 'TLSv1.2' | 'TLSv1.3' => (text === 'TLS1.3' ? 'TLSv1.3' : 'TLSv1.2');
  const minVersion = version(String(flags['tls-min-version']));
  const maxVersion =
    flags['tls-max-version'] === undefined ? undefined : version(String(flags['tls-max-version']));
  if (maxVersion !== undefined && maxVersion < minVersion)
    throw usageError('--tls-min-version must not be greater than --tls-max-version');
  const suites = listValue(flags['cipher-suites']);
  if (suites.length > 0 && minVersion === 'TLSv1.3') {
    throw usageError(
      '--cipher-suites applies only to TLS 1.2 and cannot be used with --tls-min-version TLS1.3',
    );
  }
  return {
    ...others,
    minVersion,
    ...(maxVersion !== undefined && { maxVersion }),
    ...(suites.length > 0 && { ciphers: ciphersOf('cipher-suites', suites) }),
    ...(flags[crlFlag] !== undefined && { crl: readFlag(flags, crlFlag) }),
  };
}

function loadSelfSigned(
  flags: EtcdFlags,
  directory: string,
  hosts: readonly string[],
): Promise<{ readonly cert: string; readonly key: string }> {
  const validity = String(flags['self-signed-cert-validity']);
  const years = integerOption('--self-signed-cert-validity', validity, 1, 100);
  const paths = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  return ensureSelfSigned(paths, { organizations: ['etcd'], hosts, days: years * daysPerYear });
}

/** Parses an allow-list. Returns undefined if it is empty, which allows every name. */
function parseAllowList(value: string | boolean | undefined): readonly string[] | undefined {
  const names = listValue(value);
  return names.length === 0 ? undefined : names;
}
