import { isMap } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { InvalidToken } from '../tokens/token-authenticator.ts';
import type { User } from '../user.ts';
import { checkClaims, checkUser, textsOf, valueOfClaims } from './claim-expressions.ts';
import type { ClaimExpression, ClaimRule } from './claim-expressions.ts';

/** The source of a user attribute: a claim with a prefix, or an expression. */
export type ClaimMapping = { readonly claim: string; readonly prefix: string } | ClaimExpression;

export interface ClaimMappings {
  readonly username: ClaimMapping;
  readonly groups?: ClaimMapping;
  readonly uid?: ClaimMapping;
  readonly extra: readonly (ClaimExpression & { readonly key: string })[];
  /** The exact values that these claims must have. */
  readonly requiredClaims: Readonly<Record<string, string>>;
  readonly claimRules: readonly ClaimRule[];
  readonly userRules: readonly ClaimRule[];
}

/** Maps the claims of a verified token to a user. Throws InvalidToken. */
export function userOfClaims(claims: JsonMap, mappings: ClaimMappings): User {
  const { username, groups, uid, extra, requiredClaims, claimRules, userRules } = mappings;
  const user: User = {
    name: textIn(claims, username, 'username'),
    groups: groups === undefined ? [] : groupsIn(claims, groups),
    uid: uid === undefined ? '' : textIn(claims, uid, 'uid'),
    extra: extraIn(claims, extra),
  };
  for (const [claim, wanted] of Object.entries(requiredClaims)) {
    const value = claims[claim];
    if (value === undefined) throw new InvalidToken(`oidc: required claim ${claim} not present in ID token`);
    if (value === wanted) continue;
    const cause =
      typeof value === 'string'
        ? `required claim ${claim} value does not match. Got = ${value}, want = ${wanted}`
        : `parse claim ${claim}: not a string`;
    throw new InvalidToken(`oidc: ${cause}`);
  }
  checkClaims(claimRules, claims);
  checkUser(userRules, user);
  return user;
}

function textIn(claims: JsonMap, mapping: ClaimMapping, what: 'username' | 'uid'): string {
  if ('program' in mapping) {
    const value = valueOfClaims(mapping, claims, what);
    if (value === '' && what === 'username')
      throw new InvalidToken('oidc: empty username via CEL expression is not allowed');
    if (typeof value === 'string') return value;
    throw new InvalidToken(
      `oidc: error evaluating ${what} claim expression: ${what} claim expression must return a string`,
    );
  }
  const { claim, prefix } = mapping;
  const value = claims[claim];
  if (typeof value !== 'string') {
    const cause = value === undefined ? 'claim not present' : 'not a string';
    throw new InvalidToken(
      `oidc: parse ${what === 'username' ? 'username claims' : 'uid claim'} "${claim}": ${cause}`,
    );
  }
  // An unverified address may belong to another person (OpenID Connect Core 1.0 §5.7).
  if (what === 'username' && claim === 'email' && (claims['email_verified'] ?? true) !== true) {
    throw new InvalidToken('oidc: email not verified');
  }
  return `${prefix}${value}`;
}

function groupsIn(claims: JsonMap, mapping: ClaimMapping): readonly string[] {
  if ('program' in mapping) {
    return listed(
      textsOf(valueOfClaims(mapping, claims, 'group')),
      'error evaluating group claim expression',
    );
  }
  const { claim, prefix } = mapping;
  const value = claims[claim] ?? [];
  const groups: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (isMap(value) || !groups.every((group) => typeof group === 'string')) {
    throw new InvalidToken(`oidc: parse groups claim "${claim}": expected a string or a list of strings`);
  }
  return groups.map((group) => `${prefix}${group}`);
}

function extraIn(claims: JsonMap, extra: ClaimMappings['extra']): User['extra'] {
  const found = extra.map((mapping) => {
    const operation = `error evaluating extra claim expression: ${mapping.source}`;
    return [mapping.key, listed(textsOf(valueOfClaims(mapping, claims, 'extra')), operation)] as const;
  });
  return Object.fromEntries(found.filter(([, values]) => values.length > 0));
}

function listed(texts: readonly string[] | undefined, operation: string): readonly string[] {
  if (texts !== undefined) return texts;
  throw new InvalidToken(`oidc: ${operation}: expression must return a string or a list of strings`);
}
