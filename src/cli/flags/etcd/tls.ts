import { join } from 'node:path';

import { deriveReloadable, latestOf, type Reloadable } from '../../../base/reloadable.ts';
import { loadCrl } from '../../../host/pki/crl-file.ts';
import type { KeyPair } from '../../../host/pki/key-pair.ts';
import type { ServerTls } from '../../../platform/http.ts';
import { isUnixSocket, type TlsPolicy } from '../../../platform/network.ts';
import type { TlsMaterial } from '../../../platform/os/net/tls.ts';
import type { EtcdFlags, EtcdUrl } from './flags.ts';
import type { ListenUrls } from './listen-urls.ts';
import { listValue } from '../flag-set.ts';
import { usageError, integerOption } from '../../../host/options.ts';
import {
  certificateHosts,
  ciphersOf,
  ensureSelfSigned,
  flagFile,
  loadCa,
  loadKeyPair,
  type FlagFile,
} from '../../../host/pki/tls-files.ts';

const daysPerYear = 365;

/** The flags that restrict who may connect. */
const clientChecks = [
  'trusted-ca-file',
  'client-cert-auth',
  'client-cert-allowed-hostname',
  'client-crl-file',
] as const;
const peerChecks = [
  'peer-trusted-ca-file',
  'peer-client-cert-auth',
  'peer-cert-allowed-cn',
  'peer-cert-allowed-hostname',
  'peer-crl-file',
] as const;

/**
 * Rejects a restriction that no URL would enforce. etcd ignores it, and then admits everyone.
 *
 * @throws UserError
 */
export function rejectUnusedChecks(flags: EtcdFlags, urls: ListenUrls): void {
  for (const [flag, checks, served] of [
    ['listen-client-urls', clientChecks, [...urls.clientUrls, ...urls.clientHttpUrls, ...urls.metricsUrls]],
    ['listen-peer-urls', peerChecks, urls.peerUrls],
  ] as const) {
    const check = served.some(({ secure }) => secure) ? undefined : firstSet(flags, checks);
    if (check !== undefined)
      throw usageError(`--${check} requires an https URL in --${flag}: use one, or remove the flag`);
  }
}

function firstSet(flags: EtcdFlags, names: readonly (keyof EtcdFlags)[]): string | undefined {
  return names.find((name) => flags[name] !== undefined && flags[name] !== false);
}

/** Reads the TLS settings for client connections. */
export async function readClientTls(
  flags: EtcdFlags,
  dataDirectory: string,
  hosts: readonly string[],
): Promise<ServerTls> {
  const allowedHosts = parseAllowList(flags['client-cert-allowed-hostname']);
  // As in etcd, naming a CA requires certificates. --client-cert-auth also makes them identify users.
  const hasCa = flags['trusted-ca-file'] !== undefined;
  const needsCa = firstSet(flags, clientChecks);
  if (!hasCa && needsCa !== undefined) throw usageError(`--${needsCa} requires --trusted-ca-file`);
  const policy = readPolicy(flags, 'client-crl-file', {
    ...(allowedHosts !== undefined && { allowedHosts }),
  });
  const keyPair =
    flags['auto-tls'] === true && flags['cert-file'] === undefined && flags['key-file'] === undefined
      ? await loadSelfSigned(flags, 'auto-tls', join(dataDirectory, 'fixtures', 'client'), hosts)
      : loadRequiredPair(flags, 'cert-file', 'key-file');
  const trust = hasCa ? loadCa(requiredFile(flags, 'trusted-ca-file')) : { ca: '' };
  return deriveReloadable<ServerTls>([keyPair, trust, policy], () => ({
    ...latestOf(keyPair),
    ...latestOf(trust),
    policy: latestOf(policy),
    clientCertificates: hasCa ? 'required' : 'none',
  }));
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
    ...(auto
      ? { unchecked: true }
      : { checksPeerAddress: flags['peer-skip-client-san-verification'] !== true }),
  });
  if (auto) {
    const check = firstSet(flags, peerChecks);
    if (check !== undefined) {
      throw usageError(
        `--peer-auto-tls cannot verify peers, which --${check} requires: provide certificates and --peer-trusted-ca-file instead`,
      );
    }
  } else if (flags['peer-trusted-ca-file'] === undefined) {
    // Peers always verify each other, so without a CA every peer would be rejected.
    throw usageError('https peer URLs require --peer-trusted-ca-file');
  }
  const keyPair = auto
    ? await loadSelfSigned(flags, 'peer-auto-tls', join(dataDirectory, 'fixtures', 'peer'), hosts)
    : loadRequiredPair(flags, 'peer-cert-file', 'peer-key-file');
  const trust = auto ? { ca: '' } : loadCa(requiredFile(flags, 'peer-trusted-ca-file'));
  const hasClientPair = (flags['peer-client-cert-file'] ?? flags['peer-client-key-file']) !== undefined;
  const clientPair = hasClientPair
    ? [loadRequiredPair(flags, 'peer-client-cert-file', 'peer-client-key-file')]
    : [];
  return deriveReloadable<TlsMaterial>([keyPair, ...clientPair, trust, policy], () => ({
    dialling: latestOf(clientPair[0] ?? keyPair),
    ...latestOf(keyPair),
    ...latestOf(trust),
    policy: latestOf(policy),
  }));
}

/** Returns the hosts that a self-signed certificate must cover. */
export function hostsOf(urls: readonly EtcdUrl[]): readonly string[] {
  return certificateHosts(urls.flatMap(({ address }) => (isUnixSocket(address) ? [] : [address.host])));
}

function loadRequiredPair(
  flags: EtcdFlags,
  cert: keyof EtcdFlags,
  key: keyof EtcdFlags,
): Reloadable<KeyPair> {
  return loadKeyPair(requiredFile(flags, cert), requiredFile(flags, key));
}

function requiredFile(flags: EtcdFlags, flag: keyof EtcdFlags): FlagFile {
  const file = flagFile(flags, flag);
  if (file.path === '') throw usageError(`https URLs require --${flag}`);
  return file;
}

function readPolicy(
  flags: EtcdFlags,
  crlFlag: 'client-crl-file' | 'peer-crl-file',
  others: TlsPolicy,
): Reloadable<TlsPolicy> {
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
  const crl = loadCrl(flagFile(flags, crlFlag));
  return deriveReloadable<TlsPolicy>([crl], () => ({
    ...others,
    minVersion,
    ...(maxVersion !== undefined && { maxVersion }),
    ...(suites.length > 0 && { ciphers: ciphersOf('cipher-suites', suites) }),
    ...latestOf(crl),
  }));
}

function loadSelfSigned(
  flags: EtcdFlags,
  flag: 'auto-tls' | 'peer-auto-tls',
  directory: string,
  hosts: readonly string[],
): Promise<Reloadable<KeyPair>> {
  const validity = String(flags['self-signed-cert-validity']);
  const years = integerOption('--self-signed-cert-validity', validity, 1, 100);
  const paths = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  return ensureSelfSigned(flag, paths, { organizations: ['etcd'], hosts, days: years * daysPerYear });
}

/** Parses an allow-list. Returns undefined if it is empty, which allows every name. */
function parseAllowList(value: string | boolean | undefined): readonly string[] | undefined {
  const names = listValue(value);
  return names.length === 0 ? undefined : names;
}
