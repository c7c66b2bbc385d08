import { listOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import type { VerifyToken } from '../../../platform/credentials.ts';
import type { Platform } from '../../../platform/platform.ts';
import { quotedList } from '../../authorization/rbac/policy-rule.ts';
import { unverifiedClaims } from '../tokens/json-web-token.ts';
import { InvalidToken } from '../tokens/token-authenticator.ts';
import type { User } from '../user.ts';
import { userOfClaims } from './claim-mappings.ts';
import { PublishedKeys } from './published-keys.ts';
import type { OpenIdIssuer } from './issuer.ts';

/** A token is accepted this long before its `nbf` time, to allow for clock skew. */
const notBeforeLeewaySeconds = 300;

/** Authenticates the ID tokens of one issuer (OpenID Connect Core 1.0 §3.1.3.7). */
export class OpenIdTokens {
  readonly #platform: Platform;
  readonly #issuer: OpenIdIssuer;
  readonly #verify: VerifyToken;
  readonly #keys: PublishedKeys;

  constructor(platform: Platform, issuer: OpenIdIssuer, verify: VerifyToken) {
    this.#platform = platform;
    this.#issuer = issuer;
    this.#verify = verify;
    this.#keys = new PublishedKeys(platform, issuer);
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
    const claims = await this.#verifiedClaims(token);
    return userOfClaims(claims, this.#issuer);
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
    if (typeof exp !== 'number' || exp < now) throw verificationError('token is expired');
    if (typeof nbf === 'number' && nbf - notBeforeLeewaySeconds > now) {
      throw verificationError('current time before the nbf (not before) time');
    }
  }

  /** Verifies the signature. On failure it refetches the keys, because the issuer may have rotated them. */
  async #verifiedClaims(token: string): Promise<JsonMap> {
    const { algorithms } = this.#issuer;
    const claims =
      (await this.#verify(token, await this.#keys.current(), algorithms)) ??
      (await this.#verify(token, await this.#keys.refresh(), algorithms));
    if (claims === undefined) throw verificationError('failed to verify signature');
    return claims;
  }
}

function verificationError(cause: string): InvalidToken {
  return new InvalidToken(`oidc: verify token: oidc: ${cause}`);
}
