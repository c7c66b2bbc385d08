/**
 * Legacy service account tokens, which are stored in a Secret and are valid as long as it exists. A
 * controller signs them, and the API server verifies them.
 */

export const secretTokenType = 'kubernetes.io/service-account-token';
export const secretTokenIssuer = 'kubernetes/serviceaccount';

export type SecretTokenClaim = 'namespace' | 'secret.name' | 'service-account.name' | 'service-account.uid';

/** Returns the full name of a claim in a legacy token. */
export function secretTokenClaim(what: SecretTokenClaim): string {
  return `kubernetes.io/serviceaccount/${what}`;
}
