/** Tokens of service accounts that live in a Secret, and hold for as long as it does. A controller signs them, the API server believes them. */

export const secretTokenType = 'kubernetes.io/service-account-token';
export const secretTokenIssuer = 'kubernetes/serviceaccount';

export type SecretTokenClaim = 'namespace' | 'secret.name' | 'service-account.name' | 'service-account.uid';

/** The name of a claim in such a token. */
export function secretTokenClaim(what: SecretTokenClaim): string {
  return `kubernetes.io/serviceaccount/${what}`;
}
