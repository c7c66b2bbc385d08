/**
 * encryption/ manages the keys that encrypt a cluster's Secrets at rest. This file is their stored form.
 *
 * The keyring is one value in the store. Its keys are wrapped with the key encryption key, which every
 * server has and the store does not.
 *
 * Invariants:
 * - K1: A value is written after the keyring that has its key. A member that returns the value therefore has
 *   that keyring too, and a server that meets an unknown key only has to read it.
 * - K2: A write of a Secret commits only if the keyring is the one that it was encrypted with. After a change
 *   of the keyring, no server can write with an old key or without one, however far behind it is.
 * - K3: A key is removed only after every Secret has been rewritten and the history before that is compacted.
 * - K4: Every step is recorded in the store and can be repeated, so any server can resume a rotation.
 */

import type { EncryptionKey } from '../../apiserver/encryption/transformer.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { concatBytes, decodeUtf8, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { UserError } from '../../base/user-error.ts';
import type { Ciphers } from '../../platform/credentials.ts';
import type { Platform } from '../../platform/platform.ts';
import { must } from '../../base/assert.ts';

/** The prefix of all keys in the store that this directory uses. */
export const encryptionPrefix = '/drydock/secrets-encryption/';
export const keyringKey = `${encryptionPrefix}keyring`;

const formatVersion = 1;
/** secretbox is authenticated, and its random nonces are long enough for any number of writes. */
const provider = 'secretbox';
const secretBytes = 32;

export interface KeyEncryptionKey {
  /** A fingerprint, which reveals nothing about the key. */
  readonly id: string;
  readonly secret: Uint8Array;
}

export interface WrappedKey {
  readonly provider: EncryptionKey['provider'];
  readonly name: string;
  readonly createdMillis: number;
  /** The nonce and the AES-GCM ciphertext of the key, in base64. */
  readonly wrapped: string;
}

export interface Keyring {
  readonly version: number;
  /** The ID of the key encryption key. */
  readonly keyId: string;
  /** The number of keys that the cluster has had. */
  readonly generation: number;
  /** The first key encrypts. Others are present during a rotation. */
  readonly keys: readonly [WrappedKey, ...WrappedKey[]];
  /**
   * `initial`: the store has never held a Secret under another key. `rewriting`: it may hold some.
   * `rewritten`: it holds none, but the files of a server do until that server has purged them.
   */
  readonly phase: 'initial' | 'rewriting' | 'rewritten';
}

export function encodeKeyring(keyring: Keyring): Uint8Array {
  return encodeUtf8(JSON.stringify(keyring));
}

/** @throws UserError if the value is damaged or from a later release */
export function decodeKeyring(value: Uint8Array): Keyring {
  let keyring: Partial<Keyring> | null = null;
  try {
    keyring = JSON.parse(decodeUtf8(value)) as Partial<Keyring> | null;
  } catch {
    // Reported below.
  }
  if (keyring?.version === formatVersion && Array.isArray(keyring.keys)) return keyring as Keyring;
  throw new UserError(
    `failed to read the Secret encryption keys at ${keyringKey}: the value is damaged or was written by a later release; upgrade drydock, or restore a snapshot`,
  );
}

/** Wraps and unwraps the keys of keyrings with one key encryption key. */
export class KeyWrapper {
  readonly #platform: Platform;
  readonly #cipher: Ciphers['aesgcm'];
  readonly #key: KeyEncryptionKey;

  constructor(platform: Platform, ciphers: Pick<Ciphers, 'aesgcm'>, key: KeyEncryptionKey) {
    this.#platform = platform;
    this.#cipher = ciphers.aesgcm;
    this.#key = key;
  }

  /** Returns a keyring that writes with a new random key, and can still read with those of `previous`. */
  addKey(previous: Keyring | undefined, phase: Keyring['phase']): Keyring {
    const { clock } = this.#platform;
    const generation = (previous?.generation ?? 0) + 1;
    const name = `key-${generation}`;
    const wrapped = this.#wrap(name);
    const key = { provider, name, createdMillis: clock.wallMillis(), wrapped } as const;
    const keys = [key, ...(previous?.keys ?? [])] as const;
    return { version: formatVersion, keyId: this.#key.id, generation, keys, phase };
  }

  /** Wraps the keys with `next` instead. Also adds a key, because the holder of the current key knows the others. */
  rewrap(keyring: Keyring, next: KeyEncryptionKey): Keyring {
    const wrapper = new KeyWrapper(this.#platform, { aesgcm: this.#cipher }, next);
    const unwrapped = must(this.unwrap(keyring), 'the keyring was wrapped with this key');
    const [first, ...older] = keyring.keys.map((key, i) => ({
      ...key,
      wrapped: wrapper.#wrap(key.name, must(unwrapped[i]).secret),
    }));
    return wrapper.addKey({ ...keyring, keys: [must(first), ...older] }, 'rewriting');
  }

  /** Wraps `secret`, or a new random key. */
  #wrap(name: string, secret?: Uint8Array): string {
    const { random } = this.#platform;
    const nonce = random.bytes(this.#cipher.nonceBytes);
    const sealed = this.#cipher.encrypt(
      this.#key.secret,
      nonce,
      secret ?? random.bytes(secretBytes),
      encodeUtf8(name),
    );
    return concatBytes([nonce, sealed]).toBase64();
  }

  /** Returns undefined if the keys were wrapped with another key encryption key. */
  unwrap({ keys }: Keyring): readonly EncryptionKey[] | undefined {
    const { nonceBytes } = this.#cipher;
    const unwrapped: EncryptionKey[] = [];
    for (const key of keys) {
      const bytes = decodeBase64(key.wrapped) ?? emptyBytes;
      const [nonce, sealed] = [bytes.subarray(0, nonceBytes), bytes.subarray(nonceBytes)];
      const secret = this.#cipher.decrypt(this.#key.secret, nonce, sealed, encodeUtf8(key.name));
      if (secret === undefined) return undefined;
      unwrapped.push({ provider: key.provider, name: key.name, secret });
    }
    return unwrapped;
  }
}

/** The error for a server that cannot unwrap the cluster's keys. `keyFile` is the source of its key. */
export function keyMismatchError(keyFile: string, problem: 'missing' | 'wrong'): UserError {
  const cause = problem === 'missing' ? 'is missing' : 'is not the key of this cluster';
  return new UserError(
    `cannot decrypt the cluster's Secrets: ${keyFile}, which protects their encryption keys, ${cause}. Copy that file from another server of the cluster, or run \`drydock snapshot restore\` with a snapshot and the server token`,
  );
}
