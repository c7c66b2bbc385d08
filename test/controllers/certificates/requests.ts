// oxlint-disable-next-line import/no-unassigned-import -- imported for what it adds to Reflect
import '../../../src/platform/os/crypto/reflect-metadata.ts';

import { webcrypto } from 'node:crypto';
import { Pkcs10CertificateRequestGenerator, SubjectAlternativeNameExtension } from '@peculiar/x509';

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Returns a base64-encoded PEM certificate request, as in `spec.request`. */
export async function certificateRequest(
  name: string,
  alternatives: ConstructorParameters<typeof SubjectAlternativeNameExtension>[0] = [],
): Promise<string> {
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const extensions = alternatives.length === 0 ? [] : [new SubjectAlternativeNameExtension(alternatives)];
  const request = await Pkcs10CertificateRequestGenerator.create({
    name,
    keys,
    signingAlgorithm: algorithm,
    extensions,
  });
  return btoa(`${request.toString('pem')}\n`);
}
