import { constants, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { isIP, type Server } from 'node:net';
import { checkServerIdentity, DEFAULT_CIPHERS } from 'node:tls';
import type { ConnectionOptions, PeerCertificate, TLSSocket, TlsOptions } from 'node:tls';

import { deriveReloadable, latestOf } from '../../../base/reloadable.ts';
import type { ServerTls } from '../../http.ts';
import type { Identity, TlsMaterial, TlsPolicy } from '../../network.ts';
import { NetworkError } from '../../errors.ts';
import { originOfCertificate } from '../crypto/certificate-origin.ts';
import { diskError } from '../system-errors.ts';
import { certificateBlocks } from '../../../base/pem.ts';

/** Maximum length of a client's certificate chain. Real chains have one or two certificates. */
const chainLengthMax = 8;

/**
 * Node's default ciphers with AES-128 first, as in Go. Encryption is the largest single cost of a large
 * response.
 */
const servedCiphers = [...new Set(['TLS_AES_128_GCM_SHA256', ...DEFAULT_CIPHERS.split(':')])].join(':');

export type { TlsMaterial } from '../../network.ts';

/** The file names in a directory that holds TlsMaterial. */
export const tlsFiles = {
  ca: 'ca.crt',
  cert: 'host.crt',
  key: 'host.key',
  servingCert: 'serving.crt',
  servingKey: 'serving.key',
} as const;

/**
 * The suffix of a new certificate until its key is written, because two files cannot be replaced atomically.
 */
export const nextSuffix = '.next';

/** The CA's key, stored next to `ca.crt` on hosts that may sign certificates. */
export const authorityKeyFile = 'ca.key';

/**
 * Reads `ca.crt`, `host.crt` and `host.key`, plus `serving.crt` and `serving.key` if present.
 *
 * @throws DiskError
 */
export function loadTlsMaterial(directory: string): TlsMaterial {
  const read = (name: string): string => {
    const path = `${directory}/${name}`;
    try {
      return readFileSync(path, 'utf8');
    } catch (error) {
      throw diskError(error, 'read', path);
    }
  };
  const own = { ca: read(tlsFiles.ca), cert: read(tlsFiles.cert), key: read(tlsFiles.key) };
  if (!existsSync(`${directory}/${tlsFiles.servingCert}`)) return own;
  return {
    ...own,
    serving: { cert: read(tlsFiles.servingCert), key: read(tlsFiles.servingKey) },
  };
}

/**
 * Returns TLS options for either side: our certificate and CA, HTTP/1.1 only, and TLS 1.3 unless the policy
 * caps the version.
 */
export function tlsOptions(tls: TlsMaterial): PolicyOptions & {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
  readonly ALPNProtocols: string[];
} {
  const minVersion = tls.policy?.maxVersion === 'TLSv1.2' ? 'TLSv1.2' : 'TLSv1.3';
  return {
    ...pemOptions(tls),
    ...policyOptions(tls.policy, minVersion),
    // Not in the return type, because the typings of ws declare this option incorrectly.
    ...serverCheck(tls.policy),
    ALPNProtocols: ['http/1.1'],
  };
}

/** Client options that enforce `rejectedServerGroup` in addition to the host name check. */
export function serverCheck(policy: TlsPolicy | undefined): Pick<ConnectionOptions, 'checkServerIdentity'> {
  const group = policy?.rejectedServerGroup;
  if (group === undefined) return {};
  return {
    checkServerIdentity(host, certificate) {
      if (![certificate.subject?.O].flat().includes(group)) return checkServerIdentity(host, certificate);
      const message = `the certificate of ${host} belongs to the group ${group}, not to a server`;
      return Object.assign(new Error(message), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
    },
  };
}

interface PolicyOptions {
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3';
  readonly ciphers?: string;
}

function policyOptions(
  policy: TlsPolicy | undefined,
  defaultMinVersion: 'TLSv1.2' | 'TLSv1.3',
): PolicyOptions {
  const { minVersion, maxVersion, ciphers } = policy ?? {};
  return {
    minVersion: minVersion === 'TLSv1.3' ? minVersion : defaultMinVersion,
    ...(maxVersion !== undefined && { maxVersion }),
    ...(ciphers !== undefined && { ciphers }),
  };
}

/** Inspects each new connection before it is served. Skips one that was rejected, because it has no certificate any more. */
export function afterHandshake(server: Server, inspect: (socket: TLSSocket) => void): void {
  server.prependListener('secureConnection', (socket: TLSSocket) => {
    if (!socket.destroyed) inspect(socket);
  });
}

/** Closes connections from clients that `policy` does not allow, before any other listener sees them. */
export function rejectDisallowedClients(server: Server, policy: TlsPolicy | undefined): void {
  if ((policy?.allowedHosts ?? policy?.allowedNames) === undefined) return;
  afterHandshake(server, (socket) => {
    if (!isAllowedPeer(socket, policy)) socket.destroy();
  });
}

/** Reports whether the other side's certificate has one of the hosts and names that `policy` requires. */
export function isAllowedPeer(socket: TLSSocket, policy: TlsPolicy | undefined): boolean {
  const { allowedHosts, allowedNames } = policy ?? {};
  const name = peerIdentity(socket)?.user;
  if (allowedNames !== undefined && (name === undefined || !allowedNames.includes(name))) return false;
  if (allowedHosts === undefined) return true;
  const certificate = socket.getPeerX509Certificate();
  // As in Go, the common name is not a host name.
  const isFor = (host: string): string | undefined =>
    isIP(host) === 0 ? certificate?.checkHost(host, { subject: 'never' }) : certificate?.checkIP(host);
  return allowedHosts.some((host) => isFor(host) !== undefined);
}

/**
 * Records in each client's identity which of the listener's CAs signed its certificate, before any other
 * listener runs.
 */
export function recordSigners(server: Server, tls: ServerTls): void {
  if (tls.otherAuthorities === undefined) return;
  const parsed = deriveReloadable([tls], () => {
    const { ca, otherAuthorities } = latestOf(tls);
    const bundles = Object.entries({ ca, ...otherAuthorities });
    return { authorities: bundles.map(([name, pem]) => [name, certificatesIn(pem)] as const) };
  });
  afterHandshake(server, (socket) => {
    const identity = peerIdentity(socket);
    const certificate = socket.getPeerX509Certificate();
    if (identity === undefined || certificate === undefined) return;
    const signers = latestOf(parsed)
      .authorities.filter(([, certificates]) => isSignedBy(certificate, certificates))
      .map(([name]) => name);
    if (signers.join() !== 'ca') identities.set(socket, { ...identity, signedBy: signers });
  });
}

/** Implements `HttpServeOptions.examinesCertificates`, before any other listener sees a connection. */
export function examineCertificates(server: Server): void {
  afterHandshake(server, (socket) => {
    // This is an empty object if no certificate was presented. A second `getPeerX509Certificate` call would
    // lack the chain.
    const certificate = socket.getPeerCertificate();
    if ('fingerprint256' in certificate) identities.set(socket, examined(peerIdentity(socket), certificate));
  });
}

function examined(identity: Identity | undefined, certificate: PeerCertificate): Identity {
  return {
    ...(identity ?? { user: '', groups: [], signedBy: [] }),
    fingerprint: certificate.fingerprint256.replaceAll(':', '').toLowerCase(),
    expiresAtMillis: Date.parse(certificate.valid_to),
  };
}

export function certificatesIn(pem: string): readonly X509Certificate[] {
  return certificateBlocks(pem).map((block) => new X509Certificate(block));
}

/**
 * Reports whether the certificate chains to one of `authorities`. OpenSSL has only verified that some trusted
 * CA signed it. Every link is verified again, because clients can send arbitrary intermediates.
 */
function isSignedBy(certificate: X509Certificate, authorities: readonly X509Certificate[]): boolean {
  const isIssuedBy = (one: X509Certificate, issuer: X509Certificate): boolean =>
    issuer.ca &&
    Date.parse(issuer.validTo) > Date.now() &&
    one.checkIssued(issuer) &&
    one.verify(issuer.publicKey);
  let one = certificate;
  for (let depth = 0; depth < chainLengthMax; depth++) {
    if (authorities.some((authority) => isIssuedBy(one, authority))) return true;
    const { issuerCertificate } = one;
    if (issuerCertificate === undefined || !isIssuedBy(one, issuerCertificate)) return false;
    one = issuerCertificate;
  }
  return false;
}

/** The time that a client has to begin its TLS handshake, and then to finish it. Go's HTTP client waits as long. */
export const handshakeMillisMax = 10_000;

/**
 * Returns a listener's TLS options. A listener with its own certificates also accepts TLS 1.2, as etcd does.
 */
export function serverTlsOptions(tls: TlsMaterial | ServerTls, protocols: readonly string[]): TlsOptions {
  const own = 'clientCertificates' in tls;
  const ca = own ? [tls.ca, ...Object.values(tls.otherAuthorities ?? {})].join('\n').trim() : tls.ca;
  return {
    ciphers: servedCiphers,
    handshakeTimeout: handshakeMillisMax,
    ...pemOptions({ ...tls, ...tls.serving, ca }),
    ...policyOptions(tls.policy, own ? 'TLSv1.2' : 'TLSv1.3'),
    ALPNProtocols: [...protocols],
    ...resumptionOptions(tls),
    // A client without a certificate has no identity, but may still request /healthz.
    requestCert: !own || tls.clientCertificates !== 'none',
    rejectUnauthorized: own && tls.clientCertificates === 'required',
  };
}

/** Disables session tickets on a listener that checks a client's intermediates, because a resumed session lacks them. */
export function resumptionOptions(tls: Pick<ServerTls, 'policy' | 'otherAuthorities'>): TlsOptions {
  const checksChain = tls.otherAuthorities !== undefined || tls.policy?.revokedSerials !== undefined;
  return checksChain ? { secureOptions: constants.SSL_OP_NO_TICKET } : {};
}

/** Returns a client's TLS options. */
export function clientTlsOptions(tls: TlsMaterial, protocol: string | undefined): ConnectionOptions {
  return {
    ...pemOptions(tls),
    ...policyOptions(tls.policy, 'TLSv1.2'),
    ...serverCheck(tls.policy),
    ...(protocol !== undefined && { ALPNProtocols: [protocol] }),
  };
}

function pemOptions({ ca, cert, key }: TlsMaterial): { ca?: string; cert?: string; key?: string } {
  return { ...(ca !== '' && { ca }), ...(cert !== '' && { cert, key }) };
}

/** The part of a TLSSocket that identifies the peer. */
interface AuthenticatedSocket {
  readonly authorized: boolean;
  /** Returns null once the socket is destroyed. */
  getPeerCertificate(): PeerCertificate | null;
}

/** Caches the identity per connection or TlsMaterial, which may carry thousands of requests. */
const identities = new WeakMap<object, Identity>();

/** Returns the CN and O of the peer's certificate, if it presented one that our CA signed. */
export function peerIdentity(socket: object): Identity | undefined {
  const known = identities.get(socket);
  if (known !== undefined) return known;
  const identity = isAuthenticated(socket) ? subjectOf(socket.getPeerCertificate()) : undefined;
  if (identity !== undefined) identities.set(socket, identity);
  return identity;
}

/** Returns the identity that a listener with `examinesCertificates` would find in this host's client certificate. */
export function ownIdentity(tls: TlsMaterial): Identity | undefined {
  if (!identities.has(tls) && tls.cert !== '') {
    const certificate = new X509Certificate(tls.cert).toLegacyObject();
    identities.set(tls, examined(subjectOf(certificate), certificate));
  }
  return identities.get(tls);
}

function subjectOf(certificate: PeerCertificate | null): Identity | undefined {
  if (certificate === null) return undefined;
  const { subject } = certificate;
  // A subject with two CNs is ambiguous, so it has no identity.
  if (subject === undefined || typeof subject.CN !== 'string') return undefined;
  const { O: organizations = [] } = subject;
  return {
    user: subject.CN,
    groups: typeof organizations === 'string' ? [organizations] : organizations,
    ...originOfCertificate(certificate),
  };
}

function isAuthenticated(socket: object): socket is AuthenticatedSocket {
  return 'authorized' in socket && socket.authorized === true && 'getPeerCertificate' in socket;
}

export function noMaterialError(): NetworkError {
  return new NetworkError('EUNTRUSTED', 'this host has no certificate: create one before using mutual TLS');
}
