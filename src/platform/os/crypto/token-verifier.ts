import type { VerifyToken } from '../../credentials.ts';

/**
 * Verifies a token with `jose`, which is loaded lazily because most servers have no external token issuer.
 */
export const verifyToken: VerifyToken = async (token, keys, algorithms) => {
  const { compactVerify, decodeProtectedHeader, importJWK } = await import('jose');
  try {
    const { kid, alg } = decodeProtectedHeader(token);
    for (const key of keys) {
      if (kid !== undefined && key['kid'] !== kid) continue;
      try {
        const { payload } = await compactVerify(token, await importJWK(key, alg), {
          algorithms: [...algorithms],
        });
        const claims: unknown = JSON.parse(new TextDecoder().decode(payload));
        return typeof claims === 'object' && claims !== null
          ? (claims as Record<string, unknown>)
          : undefined;
      } catch {
        // Try the next key.
      }
    }
  } catch {
    // The token is malformed.
  }
  return undefined;
};
