// oxlint-disable-next-line import/no-unassigned-import -- imported for what it adds to Reflect
import '../../src/platform/os/crypto/reflect-metadata.ts';

import { webcrypto } from 'node:crypto';
import { Pkcs10CertificateRequestGenerator } from '@peculiar/x509';
import { describe, expect, it } from 'vitest';

import { checkCertificateRequest } from '../../src/platform/os/crypto/certificate-request.ts';

const rsa = { publicExponent: new Uint8Array([1, 0, 1]), modulusLength: 2048 };

async function requestFor(
  algorithm: webcrypto.RsaHashedKeyGenParams | (webcrypto.EcKeyGenParams & { readonly hash: string }),
): Promise<Uint8Array> {
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const request = await Pkcs10CertificateRequestGenerator.create({
    name: 'CN=kim',
    keys,
    signingAlgorithm: algorithm,
  });
  return new Uint8Array(request.rawData);
}

describe('a certificate request', () => {
  it.each([
    [{ name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' }, 'x509: ECDSA verification failure'],
    [{ name: 'ECDSA', namedCurve: 'P-384', hash: 'SHA-384' }, 'x509: ECDSA verification failure'],
    [{ name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256', ...rsa }, 'crypto/rsa: verification error'],
  ])('is valid only with a signature from its own key: %j', async (algorithm, message) => {
    const request = await requestFor(algorithm);
    expect(checkCertificateRequest(request)).toBeUndefined();
    const at = Buffer.from(request).indexOf('kim');
    expect(checkCertificateRequest(request.with(at, 'j'.charCodeAt(0)))).toBe(message);
  });

  it('is malformed when truncated', async () => {
    const request = await requestFor({ name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' });
    for (let length = 0; length < request.length; length += 7)
      expect(checkCertificateRequest(request.subarray(0, length))).toBe(
        'x509: malformed certificate request',
      );
  });
});
