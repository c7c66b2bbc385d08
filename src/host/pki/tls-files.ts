import { existsSync } from 'node:fs';
import { hostname } from 'node:os';
import { createSecureContext, type SecureContextOptions } from 'node:tls';

import { certificateBlocks } from '../../base/pem.ts';
import { deriveReloadable, latestOf, type Reloadable } from '../../base/reloadable.ts';
import type { SelfSignedRequest } from '../../platform/os/crypto/pki.ts';
import { loadReloadable } from '../../platform/os/disk/reloaded-files.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { UserError } from '../../base/user-error.ts';
import { readTextFile } from '../files/input-file.ts';
import { usageError } from '../options.ts';
import { isCertificate, isKeyPair, type KeyPair } from './key-pair.ts';

/**
 * Maps Go's names of the TLS 1.2 cipher suites to OpenSSL's. As in Go, the TLS 1.3 suites are not
 * configurable.
 */
const cipherSuites: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
};
const tls13Suites = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'];

/** Converts Go cipher suite names to an OpenSSL cipher list. @throws UserError for an unknown suite */
export function ciphersOf(flag: string, suites: readonly string[]): string {
  const names = suites
    .filter((suite) => !tls13Suites.includes(suite))
    .map((suite) => {
      const name = cipherSuites[suite];
      if (name === undefined) throw usageError(`--${flag}: unexpected TLS cipher suite "${suite}"`);
      return name;
    });
  return [...tls13Suites, ...names].join(':');
}

/**
 * Validates TLS material when it is read, because a later handshake failure would not identify the faulty file.
 *
 * @throws UserError naming the first flag whose file is invalid
 */
export function checkTlsParts(parts: readonly (readonly [string, SecureContextOptions])[]): void {
  for (const [flag, part] of parts) {
    try {
      createSecureContext(part);
    } catch (error) {
      throw new UserError(`invalid --${flag}: the file is not usable for TLS: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }
}

/** The file that a flag names. The path is empty if the flag is not set. */
export interface FlagFile {
  readonly flag: string;
  readonly path: string;
}

export function flagFile<Flags>(flags: Flags, flag: keyof Flags & string): FlagFile {
  return { flag, path: String(flags[flag] ?? '') };
}

/** Loads a certificate and its key. Both are empty if neither flag is set. @throws UserError */
export function loadKeyPair(certFile: FlagFile, keyFile: FlagFile): Reloadable<KeyPair> {
  if ((certFile.path === '') !== (keyFile.path === ''))
    throw usageError(`--${certFile.flag} and --${keyFile.flag} must be specified together`);
  if (certFile.path === '') return { cert: '', key: '' };
  return loadReloadable([certFile.path, keyFile.path], () => {
    const cert = readTextFile(certFile.flag, certFile.path);
    const key = readTextFile(keyFile.flag, keyFile.path);
    checkTlsParts([
      [certFile.flag, { cert }],
      [keyFile.flag, { cert, key }],
    ]);
    // OpenSSL accepts a key of another type than the certificate's, and then fails every handshake.
    if (!isKeyPair({ cert, key }))
      throw new UserError(`invalid --${keyFile.flag}: expected the key of --${certFile.flag}`);
    return { cert, key };
  });
}

/**
 * Reads a CA bundle, which is empty only if the flag is not set. An empty file is an error, because callers would
 * then trust the system's CAs or skip verification.
 *
 * @throws UserError
 */
export function readCa({ flag, path }: FlagFile): string {
  if (path === '') return '';
  const ca = readTextFile(flag, path);
  if ([ca, ...certificateBlocks(ca)].every(isCertificate)) return ca;
  throw new UserError(`invalid --${flag} ${path}: expected certificates in PEM format`);
}

/** Like `readCa`, and follows changes of the file. */
export function loadCa(file: FlagFile): Reloadable<{ readonly ca: string }> {
  return file.path === '' ? { ca: '' } : loadReloadable([file.path], () => ({ ca: readCa(file) }));
}

/** Combines a key pair and a CA, which are reloaded independently, with settings that never change. */
export function combineTls<const Fixed extends object>(
  pair: Reloadable<KeyPair>,
  trust: Reloadable<{ readonly ca: string }>,
  fixed: Fixed,
): Reloadable<KeyPair & { readonly ca: string } & Fixed> {
  return deriveReloadable([pair, trust], () => ({ ...latestOf(pair), ca: latestOf(trust).ca, ...fixed }));
}

/**
 * Loads a self-signed certificate, generating it on first use. It is reused because clients may have pinned
 * it. Errors name `flag`.
 */
export async function ensureSelfSigned(
  flag: string,
  paths: { readonly cert: string; readonly key: string },
  request: SelfSignedRequest,
): Promise<Reloadable<KeyPair>> {
  if (!existsSync(paths.cert) || !existsSync(paths.key)) {
    // Import lazily: loading the certificate library takes longer than starting a server.
    const { createSelfSigned } = await import('../../platform/os/crypto/pki.ts');
    const created = await createSelfSigned(request);
    writeFileAtomically(paths.key, created.key);
    writeFileAtomically(paths.cert, created.cert);
  }
  return loadKeyPair({ flag, path: paths.cert }, { flag, path: paths.key });
}

/** Returns the hosts for a self-signed certificate: the listen addresses, loopback and the host name. */
export function certificateHosts(listenHosts: readonly string[]): readonly string[] {
  const hosts = listenHosts.filter((host) => host !== '0.0.0.0' && host !== '::');
  return [...new Set([...hosts, 'localhost', '127.0.0.1', '::1', hostname()])];
}
