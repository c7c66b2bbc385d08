import { decodeBase64 } from '../../../src/base/base64.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { fnv1a64 } from '../../../src/base/hash.ts';
import type { KeyRing } from '../../../src/platform/credentials.ts';

/**
 * Signs tokens with a non-cryptographic hash, which is enough in simulation. The same claims give the same
 * token on every host.
 */
export const simulatedKeyRing: KeyRing = {
  publicKeys: [],
  async sign(claims) {
    const payload = encodeUtf8(JSON.stringify(claims)).toBase64();
    return `dock.${payload}.${fnv1a64(payload)}`;
  },
  async verify(token) {
    const [head, payload = '', signature] = token.split('.');
    const bytes =
      head === 'dock' && signature === String(fnv1a64(payload)) ? decodeBase64(payload) : undefined;
    return bytes === undefined ? undefined : (JSON.parse(decodeUtf8(bytes)) as Record<string, unknown>);
  },
};
