import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { postReview } from '../../webhook.ts';
import type { Webhook } from '../../webhook.ts';
import { TimedCache } from '../../timed-cache.ts';
import type { User } from '../user.ts';
import { tokenKey } from './bearer-tokens.ts';
import { InvalidToken } from './token-authenticator.ts';
import type { TokenAuthenticator, TokenHolder } from './token-authenticator.ts';

/** Corresponds to the `--authentication-token-webhook-*` flags. */
export interface TokenWebhook extends Webhook {
  /** The API version of the TokenReview. */
  readonly version: 'v1' | 'v1beta1';
  /** How long both positive and negative responses are cached. */
  readonly ttlMillis: number;
}

/** Authenticates tokens by sending a TokenReview to a webhook. `own` lists this server's audiences. */
export class WebhookTokens implements TokenAuthenticator {
  readonly #platform: Platform;
  readonly #webhook: TokenWebhook;
  readonly #own: readonly string[];
  readonly #cache: TimedCache<JsonMap>;

  constructor(platform: Platform, webhook: TokenWebhook, own: readonly string[]) {
    this.#platform = platform;
    this.#webhook = webhook;
    this.#own = own;
    this.#cache = new TimedCache(platform.clock);
  }

  async authenticate(
    token: string,
    audiences: readonly string[] = this.#own,
  ): Promise<TokenHolder | undefined> {
    const { authenticated, user, audiences: given, error } = await this.#review(token, audiences);
    const tokenAudiences = listOf(given).length === 0 ? this.#own : listOf(given).map(textOf);
    const common = audiences.filter((audience) => tokenAudiences.includes(audience));
    if (common.length === 0 && audiences.length > 0) return undefined;
    if (authenticated === true) return { user: userIn(mapOf(user)), audiences: common };
    if (textOf(error) !== '') throw new InvalidToken(textOf(error));
    return undefined;
  }

  async #review(token: string, audiences: readonly string[]): Promise<JsonMap> {
    const key = tokenKey(token, audiences);
    const known = this.#cache.get(key);
    if (known !== undefined) return known;
    const { version, ttlMillis } = this.#webhook;
    const spec = { token, ...(audiences.length > 0 && { audiences }) };
    try {
      const review = { kind: 'TokenReview', apiVersion: `authentication.k8s.io/${version}`, spec };
      const status = await postReview(this.#platform, this.#webhook, review);
      this.#cache.set(key, status, ttlMillis);
      return status;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#platform.logger.warn('failed to call token authentication webhook', { error: error.message });
      throw new InvalidToken(error.message, { keepsStreams: true });
    }
  }
}

function userIn({ username, uid, groups, extra }: JsonMap): User {
  return {
    name: textOf(username),
    uid: textOf(uid),
    groups: listOf(groups).map(textOf),
    extra: Object.fromEntries(
      Object.entries(mapOf(extra)).map(([key, values]) => [key, listOf(values).map(textOf)]),
    ),
  };
}
