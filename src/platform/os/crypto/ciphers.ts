/** The ciphers of encryption at rest, with the same output as Go's crypto/cipher and nacl/secretbox. */

import { createCipheriv, createDecipheriv, type CipherGCMTypes } from 'node:crypto';

import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';

import { concatBytes } from '../../../base/bytes.ts';
import type { Ciphers } from '../../credentials.ts';

const gcmTagBytes = 16;

export const osCiphers: Ciphers = {
  aescbc: {
    nonceBytes: 16,
    encrypt(key, nonce, plaintext) {
      const cipher = createCipheriv(`aes-${key.length * 8}-cbc`, key, nonce);
      return concatBytes([cipher.update(plaintext), cipher.final()]);
    },
    decrypt: (key, nonce, ciphertext) =>
      unlessRejected(() => {
        const cipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, nonce);
        return concatBytes([cipher.update(ciphertext), cipher.final()]);
      }),
  },
  aesgcm: {
    nonceBytes: 12,
    encrypt(key, nonce, plaintext, context) {
      const cipher = createCipheriv(gcmOf(key), key, nonce).setAAD(context);
      return concatBytes([cipher.update(plaintext), cipher.final(), cipher.getAuthTag()]);
    },
    decrypt: (key, nonce, ciphertext, context) =>
      unlessRejected(() => {
        const cipher = createDecipheriv(gcmOf(key), key, nonce, { authTagLength: gcmTagBytes });
        cipher.setAAD(context).setAuthTag(ciphertext.subarray(-gcmTagBytes));
        return concatBytes([cipher.update(ciphertext.subarray(0, -gcmTagBytes)), cipher.final()]);
      }),
  },
  secretbox: {
    nonceBytes: 24,
    encrypt: (key, nonce, plaintext) => xsalsa20poly1305(key, nonce).encrypt(plaintext),
    decrypt: (key, nonce, ciphertext) =>
      unlessRejected(() => xsalsa20poly1305(key, nonce).decrypt(ciphertext)),
  },
};

function gcmOf(key: Uint8Array): CipherGCMTypes {
  return `aes-${key.length * 8}-gcm` as CipherGCMTypes;
}

/** Both libraries report a wrong tag, padding or length by throwing a plain Error. */
function unlessRejected(decrypt: () => Uint8Array): Uint8Array | undefined {
  try {
    return decrypt();
  } catch {
    return undefined;
  }
}
