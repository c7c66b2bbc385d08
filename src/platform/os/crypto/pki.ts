// oxlint-disable-next-line import/no-unassigned-import -- imported for what it adds to Reflect
import './reflect-metadata.ts';

import { createPrivateKey, createPublicKey, randomBytes, webcrypto } from 'node:crypto';
import type { KeyObject } from 'node:crypto';
import { open, readFile, rename } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname } from 'node:path';

import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  Name,
  PemConverter,
  Pkcs10CertificateRequestGenerator,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';

import { backdateMillis } from '../../credentials.ts';
import { makeDurableDirectory } from '../../durable-directory.ts';
import { OsDisk } from '../disk/os-disk.ts';
import { DiskError } from '../../errors.ts';
import { onDisk } from '../system-errors.ts';
import { authorityKeyFile, nextSuffix, tlsFiles } from '../net/tls.ts';
import type { TlsMaterial } from '../net/tls.ts';

const { subtle } = webcrypto;

/** ECDSA with P-256 and SHA-256, as current Kubernetes tools use. It is compact and fast to verify. */
export const signingAlgorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

const disk = new OsDisk();
const dayMillis = 24 * 60 * 60 * 1000;
const authorityDays = 3650;
/** A clock that shows an earlier time is wrong, because this program is newer. */
const plausibleMillisMin = Date.UTC(2026, 0);
const certificateDays = 365;

/** A certificate authority: its certificate and signing key. */
export interface Authority {
  readonly certificate: X509Certificate;
  readonly certificatePem: string;
  readonly key: webcrypto.CryptoKey;
}

export interface CertificateRequest {
  /** The user name or host name. */
  readonly commonName: string;
  /** The user's groups. */
  readonly organizations: readonly string[];
  /** The DNS names and IP addresses to serve. If empty, the certificate is for client authentication only. */
  readonly hosts: readonly string[];
  /** Leaves out the usage `client auth`. Requires `hosts`. */
  readonly isServerOnly?: boolean;
  /** The subject's OU. See `CredentialOrigin.holder`. */
  readonly holder?: string | undefined;
}

/**
 * Creates a CA in `directory`, as `ca.crt` and an owner-only `ca.key`. Rejects with a DiskError. If a CA
 * exists, the code is EEXIST, because replacing it would invalidate its certificates.
 */
export async function createAuthority(directory: string, commonName = 'drydock-ca'): Promise<Authority> {
  await makeDurableDirectory(disk, directory);
  const keyPath = `${directory}/${authorityKeyFile}`;
  if ((await readIfPresent(keyPath)) !== undefined) {
    const message = `a CA already exists in ${directory}: load it, or choose another directory`;
    throw new DiskError('EEXIST', keyPath, message);
  }
  const pair = await generateAuthority(commonName);
  await writeKeyPair(`${directory}/${tlsFiles.ca}`, keyPath, pair);
  return authorityOf(pair.cert, pair.key);
}

/** Generates the certificate and the key of a CA, as PEM. */
export async function generateAuthority(commonName: string): Promise<Pick<TlsMaterial, 'cert' | 'key'>> {
  const keys = await subtle.generateKey(signingAlgorithm, true, ['sign', 'verify']);
  const { certificatePem } = await selfSignedAuthority(commonName, keys, authorityValidity());
  return { cert: certificatePem, key: await keyToPem(keys.privateKey) };
}

/** Creates a root CA for a P-256 `key`, valid for the same period as the CA certificate `validAs` (PEM). */
export async function createAuthorityForKey(
  commonName: string,
  key: KeyObject,
  validAs: string,
): Promise<Authority> {
  const pkcs8 = key.export({ type: 'pkcs8', format: 'der' });
  const spki = createPublicKey(key).export({ type: 'spki', format: 'der' });
  const keys = {
    privateKey: await subtle.importKey('pkcs8', pkcs8, signingAlgorithm, true, ['sign']),
    publicKey: await subtle.importKey('spki', spki, signingAlgorithm, true, ['verify']),
  };
  const { notBefore, notAfter } = new X509Certificate(validAs);
  return selfSignedAuthority(commonName, keys, { notBefore, notAfter });
}

async function selfSignedAuthority(
  commonName: string,
  keys: webcrypto.CryptoKeyPair,
  period: ReturnType<typeof validity>,
): Promise<Authority> {
  const certificate = await X509CertificateGenerator.createSelfSigned({
    serialNumber: randomSerialNumber(),
    name: [{ CN: [commonName] }],
    ...period,
    keys,
    signingAlgorithm,
    extensions: [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate, certificatePem: certificatePemOf(certificate), key: keys.privateKey };
}

/** Loads a CA that `createAuthority` wrote. Rejects with a DiskError. */
export async function loadAuthority(directory: string): Promise<Authority> {
  const read = (name: string): Promise<string> => {
    const path = `${directory}/${name}`;
    return onDisk('read', path, () => readFile(path, 'utf8'));
  };
  return authorityOf(await read(tlsFiles.ca), await read(authorityKeyFile));
}

/**
 * Parses a CA from any source, taking the key algorithm from the certificate. Rejects if either PEM is
 * invalid.
 */
export async function authorityOf(certificatePem: string, keyPem: string): Promise<Authority> {
  const certificate = new X509Certificate(certificatePem);
  const keyBytes = createPrivateKey(keyPem).export({ type: 'pkcs8', format: 'der' });
  const algorithm = { ...certificate.publicKey.algorithm, hash: signingAlgorithm.hash };
  return {
    certificate,
    certificatePem,
    key: await subtle.importKey('pkcs8', keyBytes, algorithm, true, ['sign']),
  };
}

/** Generates a key and a certificate signed by `authority` for one user or host. */
export async function issueCertificate(
  authority: Authority,
  request: CertificateRequest,
): Promise<TlsMaterial> {
  const keys = await subtle.generateKey(signingAlgorithm, true, ['sign', 'verify']);
  const serves = request.hosts.length > 0;
  const usages = [
    ...(serves ? [ExtendedKeyUsage.serverAuth] : []),
    ...(request.isServerOnly === true ? [] : [ExtendedKeyUsage.clientAuth]),
  ];
  const certificate = await X509CertificateGenerator.create({
    serialNumber: randomSerialNumber(),
    subject: subjectOf({ CN: request.commonName, O: request.organizations, OU: request.holder }),
    issuer: authority.certificate.subjectName,
    ...validity(certificateDays),
    publicKey: keys.publicKey,
    signingKey: authority.key,
    signingAlgorithm,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension(usages),
      await AuthorityKeyIdentifierExtension.create(authority.certificate.publicKey),
      ...(serves ? [new SubjectAlternativeNameExtension(request.hosts.map(generalName))] : []),
    ],
  });
  return {
    ca: authority.certificatePem,
    cert: certificatePemOf(certificate),
    key: await keyToPem(keys.privateKey),
  };
}

/** Generates a key and a PEM certificate request (PKCS #10) for it. */
export async function requestCertificate({
  commonName,
  organizations,
  hosts,
}: CertificateRequest): Promise<{ readonly request: string; readonly key: string }> {
  const keys = await subtle.generateKey(signingAlgorithm, true, ['sign', 'verify']);
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: subjectOf({ O: organizations, CN: commonName }),
    keys,
    signingAlgorithm,
    extensions: hosts.length === 0 ? [] : [new SubjectAlternativeNameExtension(hosts.map(generalName))],
  });
  return { request: pemText(request.toString('pem')), key: await keyToPem(keys.privateKey) };
}

export interface SelfSignedRequest {
  readonly commonName?: string;
  readonly organizations?: readonly string[];
  readonly hosts: readonly string[];
  readonly days: number;
}

/** Generates a key and a self-signed certificate, for a server whose clients pin it or skip verification. */
export async function createSelfSigned(
  request: SelfSignedRequest,
): Promise<{ readonly cert: string; readonly key: string }> {
  const { commonName, organizations = [], hosts, days } = request;
  const keys = await subtle.generateKey(signingAlgorithm, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    serialNumber: randomSerialNumber(),
    name: subjectOf({ CN: commonName, O: organizations }),
    ...validity(days),
    keys,
    signingAlgorithm,
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth, ExtendedKeyUsage.clientAuth]),
      new SubjectAlternativeNameExtension(hosts.map(generalName)),
    ],
  });
  return { cert: certificatePemOf(certificate), key: await keyToPem(keys.privateKey) };
}

/** Writes `ca.crt`, `host.crt` and an owner-only `host.key`. Each file is written atomically and durably. */
export async function saveTlsMaterial(directory: string, material: TlsMaterial): Promise<void> {
  await makeDurableDirectory(disk, directory);
  await writeKeyPair(`${directory}/${tlsFiles.cert}`, `${directory}/${tlsFiles.key}`, material);
  await writeAtomically(`${directory}/${tlsFiles.ca}`, material.ca, 0o644);
}

/** Writes a certificate and its key in an order that lets `finishRenewals` complete the pair after a crash. */
async function writeKeyPair(
  certPath: string,
  keyPath: string,
  { cert, key }: Pick<TlsMaterial, 'cert' | 'key'>,
): Promise<void> {
  await writeAtomically(certPath + nextSuffix, cert, 0o644);
  await writeAtomically(keyPath, key, 0o600);
  await disk.rename(certPath + nextSuffix, certPath);
  await disk.syncDirectory(dirname(certPath));
}

/**
 * Builds a subject with exactly these values. In a plain string, the library would interpret quotes, backslashes
 * and a leading `#`, and so certify another name than the approved one.
 */
export function subjectOf(fields: Readonly<Record<string, string | readonly string[] | undefined>>): Name {
  const literal = (text: string) =>
    Name.isPrintableString(text) ? { printableString: text } : { utf8String: text };
  return new Name(
    Object.entries(fields).flatMap(([type, values = []]) =>
      [values].flat().map((value) => ({ [type]: [literal(value)] })),
    ),
  );
}

function generalName(host: string): { type: 'ip' | 'dns'; value: string } {
  // The library misreads an IPv6 address that ends in dotted decimal, which a URL converts to hexadecimal.
  const url = `https://[${host}]`;
  if (URL.canParse(url)) return { type: 'ip', value: new URL(url).hostname.slice(1, -1) };
  return { type: isIP(host) === 0 ? 'dns' : 'ip', value: host };
}

/** A CA must stay valid when the clock that created it is corrected, because every host and client has a copy. */
function authorityValidity(): ReturnType<typeof validity> {
  const notAfter = new Date(Math.max(Date.now(), plausibleMillisMin) + authorityDays * dayMillis);
  return { notBefore: new Date(0), notAfter };
}

function validity(days: number): { notBefore: Date; notAfter: Date } {
  const now = Date.now();
  return { notBefore: new Date(now - backdateMillis), notAfter: new Date(now + days * dayMillis) };
}

export function certificatePemOf(certificate: X509Certificate): string {
  return pemText(certificate.toString('pem'));
}

/** Returns an unpredictable 127-bit serial number, which is positive as RFC 5280 §4.1.2.2 requires. */
export function randomSerialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes.toString('hex');
}

async function keyToPem(key: webcrypto.CryptoKey): Promise<string> {
  return pemText(PemConverter.encode(await subtle.exportKey('pkcs8', key), 'PRIVATE KEY'));
}

function pemText(pem: string): string {
  return pem.endsWith('\n') ? pem : `${pem}\n`;
}

/**
 * Writes and syncs a temporary file, then renames it, so that neither a reader nor a crash sees a partial
 * key.
 */
async function writeAtomically(path: string, text: string, mode: number): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  await onDisk('write', path, async () => {
    const handle = await open(temporary, 'w', mode);
    try {
      await handle.writeFile(text);
      await handle.sync();
    } finally {
      await handle.close();
    }
    await rename(temporary, path);
  });
  await disk.syncDirectory(dirname(path));
}

async function readIfPresent(path: string): Promise<string | undefined> {
  try {
    return await onDisk('read', path, () => readFile(path, 'utf8'));
  } catch (error) {
    if (error instanceof DiskError && error.code === 'ENOENT') return undefined;
    throw error;
  }
}
