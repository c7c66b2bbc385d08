import { join } from 'node:path';

import type { ApiServerOptions } from '../../../apiserver/api-server.ts';
import type { ServerTls } from '../../../platform/http.ts';
import type { Address, TlsMaterial, TlsPolicy } from '../../../platform/network.ts';
import { ensureAdministrator } from '../../../host/pki/apiserver-administrator.ts';
import { listValue } from '../flag-set.ts';
import { certificateHosts, checkTlsParts, ciphersOf, ensureSelfSigned } from '../../../host/pki/tls-files.ts';
import { usageError } from '../../../host/options.ts';
import type { ApiServerFlags } from './flag-table.ts';
import { readTextFile } from '../../../host/files/input-file.ts';

/** Validity of a self-signed certificate: one year, as in kube-apiserver. */
const selfSignedDays = 365;

/** Reads the serving certificate and the client CA, and generates either if its flags are unset. */
export async function readServingTls(
  flags: ApiServerFlags,
  addresses: readonly string[],
  advertised: Address,
): Promise<ServerTls> {
  const hasCertificateFlags =
    flags['tls-cert-file'] !== undefined || flags['tls-private-key-file'] !== undefined;
  const directory = String(flags['cert-dir']);
  const { cert, key } = hasCertificateFlags
    ? { cert: readRequired(flags, 'tls-cert-file'), key: readRequired(flags, 'tls-private-key-file') }
    : await ensureSelfSigned(
        { cert: join(directory, 'apiserver.crt'), key: join(directory, 'apiserver.key') },
        { commonName: 'kube-apiserver', hosts: servingCertificateHosts(addresses), days: selfSignedDays },
      );
  const ca =
    readOptional(flags, 'client-ca-file') || (await ensureAdministrator(directory, advertised, cert));
  checkTlsParts([
    ['tls-cert-file', { cert }],
    ['tls-private-key-file', { cert, key }],
    ['client-ca-file', { ca }],
  ]);
  return { cert, key, ca, clientCertificates: 'asked', policy: servingPolicy(flags) };
}

/** Reads the TLS settings for connections to kubelets. Without a CA, any kubelet certificate is accepted. */
export function readKubeletTls(flags: ApiServerFlags): TlsMaterial {
  const ca = readOptional(flags, 'kubelet-certificate-authority');
  return {
    ca,
    cert: readOptional(flags, 'kubelet-client-certificate'),
    key: readOptional(flags, 'kubelet-client-key'),
    ...(ca === '' && { policy: { unchecked: true } }),
  };
}

/** Reads the TLS settings for connections to etcd. */
export function readStoreTls(flags: ApiServerFlags): TlsMaterial {
  const material = {
    ca: readOptional(flags, 'etcd-cafile'),
    cert: readOptional(flags, 'etcd-certfile'),
    key: readOptional(flags, 'etcd-keyfile'),
  };
  checkTlsParts([
    ['etcd-cafile', material.ca === '' ? {} : { ca: material.ca }],
    ['etcd-keyfile', material.cert === '' ? {} : { cert: material.cert, key: material.key }],
  ]);
  return material;
}

/**
 * Reads the client certificate for proxied requests to aggregated API servers. Returns undefined if none is
 * set.
 */
export function readProxyClient(flags: ApiServerFlags): { cert: string; key: string } | undefined {
  const client = {
    cert: readOptional(flags, 'proxy-client-cert-file'),
    key: readOptional(flags, 'proxy-client-key-file'),
  };
  if (client.cert === '' && client.key === '') return undefined;
  checkTlsParts([['proxy-client-key-file', client]]);
  return client;
}

/** Reads the settings for front proxies, which pass the user's identity in request headers. */
export function readRequestHeader(flags: ApiServerFlags): Pick<ApiServerOptions, 'requestHeader'> {
  const ca = readOptional(flags, 'requestheader-client-ca-file');
  if (ca === '') return {};
  checkTlsParts([['requestheader-client-ca-file', { ca }]]);
  return {
    requestHeader: {
      ca,
      allowedNames: listValue(flags['requestheader-allowed-names']),
      usernameHeaders: listValue(flags['requestheader-username-headers']),
      uidHeaders: listValue(flags['requestheader-uid-headers']),
      groupHeaders: listValue(flags['requestheader-group-headers']),
      extraHeadersPrefix: listValue(flags['requestheader-extra-headers-prefix']),
    },
  };
}

/**
 * Returns the hosts for the serving certificate, including the DNS names that pods use for the API server.
 */
function servingCertificateHosts(addresses: readonly string[]): readonly string[] {
  const service = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc'];
  return [...certificateHosts(addresses), ...service];
}

function servingPolicy(flags: ApiServerFlags): TlsPolicy {
  const suites = listValue(flags['tls-cipher-suites']);
  return {
    // Node's OpenSSL does not support versions older than 1.2.
    minVersion: flags['tls-min-version'] === 'VersionTLS13' ? 'TLSv1.3' : 'TLSv1.2',
    ...(suites.length > 0 && { ciphers: ciphersOf('tls-cipher-suites', suites) }),
  };
}

function readRequired(flags: ApiServerFlags, flag: 'tls-cert-file' | 'tls-private-key-file'): string {
  const text = readOptional(flags, flag);
  if (text === '')
    throw usageError(
      `--tls-cert-file and --tls-private-key-file must be specified together: --${flag} is missing`,
    );
  return text;
}

function readOptional(flags: ApiServerFlags, flag: keyof ApiServerFlags): string {
  const path = flags[flag];
  return typeof path === 'string' && path !== '' ? readTextFile(flag, path) : '';
}
