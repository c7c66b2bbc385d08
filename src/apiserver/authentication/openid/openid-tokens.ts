import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { defineLimit } from '../../../base/limits.ts';
import type { VerifyToken } from '../../../platform/credentials.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { quotedList } from '../../authorization/rbac/policy-rule.ts';
import { issuerOf, unverifiedClaims } from '../tokens/json-web-token.ts';
import { InvalidToken } from '../tokens/token-authenticator.ts';
import type { User } from '../user.ts';
import { userOfClaims } from './claim-mappings.ts';
import { fetchDocument } from './fetch-document.ts';
import { PublishedKeys } from './published-keys.ts';
import type { OpenIdIssuer } from './issuer.ts';

/** A token is accepted this long before its `nbf` time, to allow for clock skew. */
const notBeforeLeewaySeconds = 300;
/** The number of claims providers whose keys are cached. */
const providersMax = defineLimit('apiserver.claims-providers', 16, [1, 2]);

/** Authenticates the ID tokens of one issuer (OpenID Connect Core 1.0 §3.1.3.7). */
export class OpenIdTokens {
  readonly #platform: Platform;
  readonly #issuer: OpenIdIssuer;
  readonly #verify: VerifyToken;
  readonly #keys: PublishedKeys;
  readonly #providerKeys = new Map<string, PublishedKeys>();

  /** Takes over the keys that one of `replaced` has fetched, because the issuer may be down during a reload. */
  constructor(
    platform: Platform,
    issuer: OpenIdIssuer,
    verify: VerifyToken,
    replaced: readonly OpenIdTokens[] = [],
  ) {
    this.#platform = platform;
    this.#issuer = issuer;
    this.#verify = verify;
    const same = replaced.find((each) =>
      (['url', 'discoveryUrl', 'ca'] as const).every((field) => each.#issuer[field] === issuer[field]),
    );
    this.#keys = same === undefined ? new PublishedKeys(platform, issuer) : same.#keys;
  }

  /** Resolves with undefined if the token is from another issuer. Rejects with InvalidToken. */
  async userOf(token: string): Promise<User | undefined> {
    const unverified = unverifiedClaims(token);
    // Google's older tokens lack the scheme (OpenID Connect Core 1.0 §15.6.2).
    const issuer =
      unverified['iss'] === 'accounts.google.com' ? 'https://accounts.google.com' : unverified['iss'];
    if (issuer !== this.#issuer.url) return undefined;
    // Do the cheap checks before verifying the signature.
    this.#checkAudienceAndTimes(unverified);
    const claims = await this.#verifiedClaims(token, this.#keys);
    return userOfClaims(await this.#withDistributedGroups(claims), this.#issuer);
  }

  /** Fetches the groups claim if the token only refers to it (OpenID Connect Core 1.0 §5.6.2). */
  async #withDistributedGroups(claims: JsonMap): Promise<JsonMap> {
    const { groups, ca, url: issuer } = this.#issuer;
    if (groups === undefined || 'program' in groups || claims[groups.claim] !== undefined) return claims;
    const sourceName = mapOf(claims['_claim_names'])[groups.claim];
    if (sourceName === undefined) return claims;
    const { logger } = this.#platform;
    const {
      endpoint,
      access_token: accessToken,
      JWT: aggregated,
    } = mapOf(mapOf(claims['_claim_sources'])[textOf(sourceName)]);
    if (endpoint === undefined && aggregated !== undefined) {
      logger.warn('ignoring OIDC groups in an aggregated claim', { issuer });
      return claims;
    }
    try {
      if (typeof endpoint !== 'string')
        throw new InvalidToken('_claim_sources has no endpoint for the groups');
      const token = (
        await fetchDocument(this.#platform, { url: endpoint, ca, token: textOf(accessToken) })
      ).trim();
      this.#checkAudienceAndTimes(unverifiedClaims(token));
      const value = (await this.#verifiedClaims(token, this.#keysOf(issuerOf(token))))[groups.claim];
      if (value === undefined) throw new InvalidToken(`${endpoint} did not return the claim ${groups.claim}`);
      return { ...claims, [groups.claim]: value };
    } catch (error) {
      if (!(error instanceof NetworkError || error instanceof InvalidToken)) throw error;
      logger.warn('failed to fetch OIDC groups, rejecting the token', { issuer, error: error.message });
      throw new InvalidToken(`oidc: could not expand distributed claims: ${error.message}`, {
        keepsStreams: true,
      });
    }
  }

  /** A claims provider may have its own keys. It is trusted because a verified token named its endpoint. */
  #keysOf(url: string): PublishedKeys {
    if (url === this.#issuer.url) return this.#keys;
    const keys =
      this.#providerKeys.get(url) ?? new PublishedKeys(this.#platform, { url, ca: this.#issuer.ca });
    if (this.#providerKeys.size >= providersMax.value) this.#providerKeys.clear();
    this.#providerKeys.set(url, keys);
    return keys;
  }

  #checkAudienceAndTimes({ aud, exp, nbf }: JsonMap): void {
    const { audiences } = this.#issuer;
    const tokenAudiences = typeof aud === 'string' ? [aud] : listOf(aud).map(textOf);
    if (!tokenAudiences.some((audience) => audiences.includes(audience))) {
      throw verificationError(
        `expected audience in ${quotedList(audiences)} got ${quotedList(tokenAudiences)}`,
      );
    }
    const now = this.#platform.clock.wallMillis() / 1000;
    if (typeof exp !== 'number' || exp < now)
      throw verificationError('token is expired', { keepsStreams: true });
    if (typeof nbf === 'number' && nbf - notBeforeLeewaySeconds > now) {
      throw verificationError('current time before the nbf (not before) time');
    }
  }

  /** Verifies the signature. On failure it refetches the keys, because the issuer may have rotated them. */
  async #verifiedClaims(token: string, keys: PublishedKeys): Promise<JsonMap> {
    const { algorithms } = this.#issuer;
    const claims =
      (await this.#verify(token, keys.current(), algorithms)) ??
      (await this.#verify(token, await keys.refresh(), algorithms));
    if (claims === undefined) throw verificationError('failed to verify signature', { keepsStreams: true });
    return claims;
  }
}

function verificationError(cause: string, options?: { readonly keepsStreams: boolean }): InvalidToken {
  return new InvalidToken(`oidc: verify token: oidc: ${cause}`, options);
}
