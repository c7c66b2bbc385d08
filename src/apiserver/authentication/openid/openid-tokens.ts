import { listOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import type { VerifyToken } from '../../../platform/credentials.ts';
import type { Platform } from '../../../platform/platform.ts';
import { quotedList } from '../../authorization/rbac/policy-rule.ts';
import { unprovenClaims } from '../tokens/json-web-token.ts';
import { InvalidToken } from '../tokens/token-authenticator.ts';
import type { User } from '../user.ts';
import { userOfClaims } from './claim-mappings.ts';
import type { ClaimMappings } from './claim-mappings.ts';
import { PublishedKeys } from './published-keys.ts';

/** One that issues OpenID tokens, as the flags `--oidc-…` or an AuthenticationConfiguration say it. */
export interface OpenIdIssuer extends ClaimMappings {
  /** `https://…`, as its tokens have it in `iss`. */
  readonly url: string;
  /** Where its document is, when not at the usual place below `url`. */
  readonly discoveryUrl?: string;
  /** Who signs its certificate, as PEM; empty: those whom the system trusts. */
  readonly ca: string;
  /** Its tokens count when they are for one of these. */
  readonly audiences: readonly string[];
  /** Which signatures count. */
  readonly algorithms: readonly string[];
}

/** Clocks differ, and `nbf` is a courtesy: so long before it a token counts already. */
const notBeforeLeewaySeconds = 300;

/** The users whom the tokens of one issuer are (OpenID Connect Core 1.0 §3.1.3.7). */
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

  /** undefined = not one of this issuer's. Rejects with InvalidToken. */
  async userOf(token: string): Promise<User | undefined> {
    const said = unprovenClaims(token);
    // Google's older tokens lack the scheme (OpenID Connect Core 1.0 §15.6.2).
    const issuer = said['iss'] === 'accounts.google.com' ? 'https://accounts.google.com' : said['iss'];
    if (issuer !== this.#issuer.url) return undefined;
    // What is worn out is not worth the work.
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

  /** A token of a key that is not known may be the first of a new one. */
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
