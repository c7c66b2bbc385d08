import { createHash, createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';

import type { KeyRing } from '../../credentials.ts';

const curves: Readonly<Record<string, string>> = {
  prime256v1: 'ES256',
  secp384r1: 'ES384',
  secp521r1: 'ES512',
};

interface VerifyingKey {
  readonly id: string;
  readonly algorithm: string;
  readonly key: KeyObject;
}

/**
 * Creates a KeyRing from RSA and ECDSA keys in PEM format. Each of `publicPems` may contain several public
 * keys, or a private key whose public half is used.
 *
 * @throws Error if a key is invalid
 */
export async function openKeyRing(publicPems: readonly string[], privatePem?: string): Promise<KeyRing> {
  const { CompactSign, compactVerify } = await import('jose');
  const signing = privatePem === undefined ? undefined : createPrivateKey(privatePem);
  const known = new Map<string, VerifyingKey>();
  const blocks = publicPems.flatMap((pem) => pem.match(/-----BEGIN[^]+?-----END [A-Z ]+-----/g) ?? [pem]);
  for (const key of [...(signing === undefined ? [] : [signing]), ...blocks]) {
    const verifying = verifyingKey(createPublicKey(key));
    known.set(verifying.id, verifying);
  }
  const own = signing === undefined ? undefined : verifyingKey(createPublicKey(signing));
  return {
    publicKeys: [...known.values()].map(({ id, algorithm, key }) => ({
      use: 'sig',
      kid: id,
      alg: algorithm,
      ...(key.export({ format: 'jwk' }) as Record<string, string>),
    })),
    async sign(claims) {
      if (signing === undefined || own === undefined) throw new Error('no signing key is configured');
      const payload = new TextEncoder().encode(JSON.stringify(claims));
      return new CompactSign(payload).setProtectedHeader({ alg: own.algorithm, kid: own.id }).sign(signing);
    },
    async verify(token) {
      try {
        const { payload } = await compactVerify(token, ({ alg, kid }) => {
          const found = [...known.values()].find(({ id, algorithm }) =>
            kid === undefined ? algorithm === alg : id === kid,
          );
          if (found === undefined || found.algorithm !== alg) throw new Error('unknown key id');
          return found.key;
        });
        const claims: unknown = JSON.parse(new TextDecoder().decode(payload));
        return typeof claims === 'object' && claims !== null
          ? (claims as Record<string, unknown>)
          : undefined;
      } catch {
        return undefined;
      }
    },
  };
}

function verifyingKey(key: KeyObject): VerifyingKey {
  const { asymmetricKeyType, asymmetricKeyDetails } = key;
  const algorithm = asymmetricKeyType === 'rsa' ? 'RS256' : curves[asymmetricKeyDetails?.namedCurve ?? ''];
  if (algorithm === undefined)
    throw new Error(`unsupported token key type: ${asymmetricKeyType ?? 'unknown'}`);
  const id = createHash('sha256')
    .update(key.export({ type: 'spki', format: 'der' }))
    .digest('base64url');
  return { id, algorithm, key };
}
