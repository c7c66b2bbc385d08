/**
 * The key that wraps a cluster's Secret encryption keys. It is derived from the key of the cluster CA, so
 * every server has it after a join, an upgrade or a restore, and it is never stored or sent.
 */

import { createPrivateKey, hkdfSync } from 'node:crypto';
import { join } from 'node:path';

import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { decodeKeyring, keyMismatchError, type KeyEncryptionKey } from '../../cluster/encryption/keyring.ts';
import { authorityKeyFile } from '../../platform/os/net/tls.ts';
import { writeFileAtomically } from '../files/atomic-file.ts';
import { readTextIfExists } from '../files/config-file.ts';

/** Holds the ID of the key that a store needs. It is in the store's directory, which a restore replaces. */
const keyIdFile = 'etcd/encryption-key-id';

/** Derives the key with HKDF-SHA256. The labels are inputs of the derivation, so they must never change. */
export function deriveKeyEncryptionKey(caKeyPem: string): KeyEncryptionKey {
  const scalar = Buffer.from(must(createPrivateKey(caKeyPem).export({ format: 'jwk' }).d), 'base64url');
  const derive = (label: string, bytes: number) => Buffer.from(hkdfSync('sha256', scalar, '', label, bytes));
  return {
    id: derive('drydock-secrets-encryption-key-id', 8).toString('hex'),
    secret: derive('drydock-secrets-encryption', 32),
  };
}

/**
 * Checks that a server has the key that its store needs, without opening the store.
 *
 * @throws UserError
 */
export function requireKeyOfStore(
  directory: string,
  pkiDirectory: string,
  caKeyPem: string | undefined,
): void {
  const needed = readTextIfExists(join(directory, keyIdFile))?.trim();
  if (needed === undefined) return;
  const keyFile = join(pkiDirectory, authorityKeyFile);
  if (caKeyPem === undefined) throw keyMismatchError(keyFile, 'missing');
  if (deriveKeyEncryptionKey(caKeyPem).id !== needed) throw keyMismatchError(keyFile, 'wrong');
}

/** Checks that the keyring of a snapshot can be unwrapped with a cluster CA's key. @throws UserError */
export function checkKeyringKey(keyring: Uint8Array, caKeyPem: string): void {
  if (decodeKeyring(keyring).keyId === deriveKeyEncryptionKey(caKeyPem).id) return;
  throw new UserError(
    `the snapshot's Secrets are encrypted for another ${authorityKeyFile}: use a snapshot of this cluster, or one from \`drydock snapshot save\` with its server token`,
  );
}

/** Reports whether the server in `directory` has encrypted Secrets. */
export function needsKeyOfStore(directory: string): boolean {
  return readTextIfExists(join(directory, keyIdFile)) !== undefined;
}

export function recordKeyOfStore(directory: string, id: string): void {
  const path = join(directory, keyIdFile);
  if (readTextIfExists(path) === undefined) writeFileAtomically(path, `${id}\n`);
}
