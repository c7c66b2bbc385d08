/**
 * encryption/ encrypts objects at rest in Kubernetes' storage format: `k8s:enc:PROVIDER:v1:KEY_NAME:`, then
 * the nonce, then the ciphertext. This file encrypts and decrypts one value.
 */

import { startsWithMagic } from '../../api/schema/protobuf-envelope.ts';
import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { byteStringOf } from '../../base/protobuf.ts';
import { err, ok, type Result } from '../../base/result.ts';
import type { CipherName, Ciphers } from '../../platform/credentials.ts';
import type { Random } from '../../platform/random.ts';

export interface EncryptionKey {
  readonly provider: CipherName;
  readonly name: string;
  readonly secret: Uint8Array;
}

/** One way to store a value: with a key, or unencrypted. */
export type Provider = EncryptionKey | 'identity';

export interface Decrypted {
  readonly value: Uint8Array;
  /** Whether a write would use another provider or key. */
  readonly isStale: boolean;
}

const encryptedPrefix = encodeUtf8('k8s:enc:');
/** How much of a value is searched for the name of its key. */
const headerBytesMax = 256;
const openingBrace = 0x7b;

/** Writes with the first of its providers, and reads with any of them. */
export class ValueTransformer {
  readonly #providers: readonly (readonly [Provider, prefix: Uint8Array])[];
  readonly #ciphers: Ciphers;
  readonly #random: Random;

  constructor(providers: readonly [Provider, ...Provider[]], ciphers: Ciphers, random: Random) {
    this.#providers = providers.map((one) => [
      one,
      encodeUtf8(one === 'identity' ? '' : `k8s:enc:${one.provider}:v1:${one.name}:`),
    ]);
    this.#ciphers = ciphers;
    this.#random = random;
  }

  /** `storeKey` is the value's full key in the store, which AES-GCM authenticates. */
  encrypt(storeKey: string, value: Uint8Array): Uint8Array {
    const [key, prefix] = this.#providers[0]!;
    if (key === 'identity') return value;
    const cipher = this.#ciphers[key.provider];
    const nonce = this.#random.bytes(cipher.nonceBytes);
    return concatBytes([prefix, nonce, cipher.encrypt(key.secret, nonce, value, bytesOf(storeKey))]);
  }

  /** Returns the plaintext, or the reason why no provider can read the value. */
  decrypt(storeKey: string, stored: Uint8Array): Result<Decrypted, string> {
    const isEncrypted = startsWith(stored, encryptedPrefix);
    let hasKeyName = false;
    for (const [index, [key, prefix]] of this.#providers.entries()) {
      if (key === 'identity') {
        if (!isEncrypted) return ok({ value: stored, isStale: index > 0 });
      } else if (startsWith(stored, prefix)) {
        // Several keys may have the same name, so a failure is not final.
        hasKeyName = true;
        const value = this.#decryptWith(key, storeKey, stored.subarray(prefix.length));
        if (value !== undefined) return ok({ value, isStale: index > 0 });
      }
    }
    if (!isEncrypted) return err('it is not encrypted, and the identity provider is not configured');
    const key = `the key ${keyNameOf(stored) ?? 'of an unknown format'}`;
    return err(
      hasKeyName
        ? `${key} has the wrong secret, or the value is damaged`
        : `it is encrypted with ${key}, which is not configured`,
    );
  }

  #decryptWith(key: EncryptionKey, storeKey: string, body: Uint8Array): Uint8Array | undefined {
    const cipher = this.#ciphers[key.provider];
    const [nonce, ciphertext] = [body.subarray(0, cipher.nonceBytes), body.subarray(cipher.nonceBytes)];
    const value = cipher.decrypt(key.secret, nonce, ciphertext, bytesOf(storeKey));
    if (value === undefined || key.provider !== 'aescbc') return value;
    // CBC is not authenticated, and a wrong key gives valid padding once in 256 times.
    return value[0] === openingBrace || startsWithMagic(value) ? value : undefined;
  }
}

/** Returns `PROVIDER:KEY_NAME` of an encrypted value, or undefined if it is not in Kubernetes' format. */
export function keyNameOf(stored: Uint8Array): string | undefined {
  const header = /^k8s:enc:(\w+):v\d+:([ -9;-~]+):/.exec(byteStringOf(stored.subarray(0, headerBytesMax)));
  return header === null ? undefined : `${header[1]}:${header[2]}`;
}

function startsWith(bytes: Uint8Array, prefix: Uint8Array): boolean {
  return prefix.every((byte, i) => bytes[i] === byte);
}

/** A store key is a string with one byte per character. */
function bytesOf(storeKey: string): Uint8Array {
  return Uint8Array.from(storeKey, (character) => character.charCodeAt(0));
}
