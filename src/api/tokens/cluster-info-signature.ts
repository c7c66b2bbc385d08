import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';

import { encodeBase64Url } from '../../base/base64.ts';
import { encodeUtf8 } from '../../base/bytes.ts';
import type { BootstrapToken } from './bootstrap-token.ts';

/** The key of a signature in the cluster-info ConfigMap is this prefix and the token's ID. */
export const signaturePrefix = 'jws-kubeconfig-';

/** Returns a detached JWS signature, keyed by the token's secret (RFC 7515, appendix F). */
export function signatureOf(content: string, { id, secret }: Pick<BootstrapToken, 'id' | 'secret'>): string {
  const header = encodeBase64Url(encodeUtf8(JSON.stringify({ alg: 'HS256', kid: id })));
  const signed = encodeUtf8(`${header}.${encodeBase64Url(encodeUtf8(content))}`);
  return `${header}..${encodeBase64Url(hmac(sha256, encodeUtf8(secret), signed))}`;
}
