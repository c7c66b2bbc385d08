import { createPrivateKey, X509Certificate } from 'node:crypto';

/** A certificate and its private key, in PEM. */
export interface KeyPair {
  readonly cert: string;
  readonly key: string;
}

/** Reports whether both parts are valid and belong together. */
export function isKeyPair({ cert, key }: KeyPair): boolean {
  try {
    // The empty passphrase keeps OpenSSL from prompting for one.
    return new X509Certificate(cert).checkPrivateKey(createPrivateKey({ key, passphrase: '' }));
  } catch {
    return false;
  }
}

export function isCertificate(pem: string): boolean {
  try {
    return new X509Certificate(pem).raw.length > 0;
  } catch {
    return false;
  }
}
