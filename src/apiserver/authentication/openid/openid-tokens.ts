import { listOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import type { VerifyToken } from '../../../platform/credentials.ts';
import type { Platform } from '../../../platform/platform.ts';
import { quotedList } from '../../authorization/rbac/policy-rule.ts';
import { unprovenClaims } from '../tokens/json-web-token.ts';
import { InvalidToken } from '../tokens/token-authenticator.ts';
import type { User } from '../user.ts';
import { userOfClaims } from './claim-mappings.ts';
import { PublishedKeys } from './published-keys.ts';
import type { OpenIdIssuer } from './issuer.ts';

export type { OpenIdIssuer };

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
    const said = unprovenClaims(token);
    // Google's older tokens lack the scheme (OpenID Connect Core 1.0 §15.6.2).
    const issuer = said['iss'] === 'accounts.google.com' ? 'https://accounts.google.com' : said['iss'];
    if (issuer !== this.#issuer.url) return undefined;
    // Do the cheap checks before verifying the signature.
    this.#checkTimes(said);
    const claims = await this.#proven(token);
    return userOfClaims(claims, this.#issuer);
  }

  #checkTimes({ aud, exp, nbf }: JsonMap): void {
    const { audiences } = this.#issuer;
    const meant = typeof aud === 'string' ? [aud] : listOf(aud).map(textOf);
    if (!meant.some((audience) => audiences.includes(audience))) {
      throw refused(`expected audience in ${quotedList(audiences)} got ${quotedList(meant)}`);
    }
    const now = this.#platform.clock.wallMillis() / 1000;
    if (typeof exp !== 'number' || exp < now) throw refused('token is expired');
    if (typeof nbf === 'number' && nbf - notBeforeLeewaySeconds > now) {
      throw refused('current time before the nbf (not before) time');
    }
  }

  /** Verifies the signature. On failure it refetches the keys, because the issuer may have rotated them. */
  async #proven(token: string): Promise<JsonMap> {
    const { algorithms } = this.#issuer;
    const claims =
      (await this.#verify(token, await this.#keys.current(), algorithms)) ??
      (await this.#verify(token, await this.#keys.renewed(), algorithms));
    if (claims === undefined) throw refused('failed to verify signature');
    return claims;
  }
}

function refused(why: string): InvalidToken {
  return new InvalidToken(`oidc: verify token: oidc: ${why}`);
}
