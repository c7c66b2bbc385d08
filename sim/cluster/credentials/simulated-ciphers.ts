import { concatBytes, encodeUtf8, equalBytes } from '../../../src/base/bytes.ts';
import { fnv1a32 } from '../../../src/base/hash.ts';
import type { Cipher, Ciphers } from '../../../src/platform/credentials.ts';

function tagOf(key: Uint8Array, nonce: Uint8Array): Uint8Array {
  return encodeUtf8(`<simulated cipher ${fnv1a32(key.toHex() + nonce.toHex())}>`);
}

/** Prefixes the plaintext with a tag, so that drydock needs the right key to read it, and checkers need none. */
const cipher: Cipher = {
  nonceBytes: 8,
  encrypt: (key, nonce, plaintext) => concatBytes([tagOf(key, nonce), plaintext]),
  decrypt(key, nonce, ciphertext) {
    const tag = tagOf(key, nonce);
    return equalBytes(tag, ciphertext.subarray(0, tag.length)) ? ciphertext.subarray(tag.length) : undefined;
  },
};

export const simulatedCiphers: Ciphers = { aescbc: cipher, aesgcm: cipher, secretbox: cipher };

/** Returns the plaintext of a stored value if a simulated cipher has encrypted it, and otherwise the value. */
export function withoutSimulatedCipher(stored: string): string {
  return stored.replace(/^k8s:enc:.*?<simulated cipher -?\d+>/s, '');
}
