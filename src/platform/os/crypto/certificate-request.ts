import { createPublicKey, verify } from 'node:crypto';

import { derValues } from '../../../base/der.ts';
import type { CheckCertificateRequest } from '../../credentials.ts';

const malformed = 'x509: malformed certificate request';

/**
 * Hash functions by signature algorithm OID. Ed25519 has a built-in hash. Older algorithms are insecure and
 * unsupported.
 */
const hashes: Readonly<Record<string, string | null>> = {
  '2a864886f70d01010b': 'sha256',
  '2a864886f70d01010c': 'sha384',
  '2a864886f70d01010d': 'sha512',
  '2a8648ce3d040302': 'sha256',
  '2a8648ce3d040303': 'sha384',
  '2a8648ce3d040304': 'sha512',
  '2b6570': null,
};

/**
 * Verifies a certificate request. It parses the DER itself, because Node's crypto module does not support
 * PKCS #10.
 */
export const checkCertificateRequest: CheckCertificateRequest = (request) => {
  const [info, algorithm, signature] = derValues(derValues(request)[0]?.content);
  const [, , publicKey] = derValues(info?.content);
  const [identifier] = derValues(algorithm?.content);
  if (info === undefined || signature === undefined || publicKey === undefined || identifier === undefined) {
    return malformed;
  }
  const hash = hashes[identifier.content.toHex()];
  if (hash === undefined) return 'x509: cannot verify signature: algorithm unimplemented';
  try {
    const key = createPublicKey({ key: Buffer.from(publicKey.whole), format: 'der', type: 'spki' });
    // Skip the first byte of the BIT STRING, which is the number of unused bits (zero).
    if (verify(hash, info.whole, key, signature.content.subarray(1))) return undefined;
    return key.asymmetricKeyType === 'rsa'
      ? 'crypto/rsa: verification error'
      : `x509: ${key.asymmetricKeyType === 'ec' ? 'ECDSA' : 'Ed25519'} verification failure`;
  } catch {
    return malformed;
  }
};
