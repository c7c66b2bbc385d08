import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import type { JsonMap } from '../../../api/formats/json.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { fetchDocument } from './fetch-document.ts';
import type { OpenIdIssuer } from './issuer.ts';

/** Limits the rate of fetches, because anyone can trigger one with a token for an unknown key. */
const betweenFetchesMillis = 1_000;
/** Older keys are fetched again, so that revoked keys stop being trusted. */
const keysMillisMax = 3_600_000;
/** How long a failed fetch is reported, because an issuer that was removed never succeeds. */
const reportedMillis = 5 * 60_000;
const wellKnownPath = '/.well-known/openid-configuration';

/** Caches the signing keys that an issuer publishes (OpenID Connect Discovery 1.0 §4, RFC 7517). */
export class PublishedKeys {
  readonly #platform: Platform;
  readonly #issuer: Pick<OpenIdIssuer, 'url' | 'discoveryUrl' | 'ca'>;
  #keys: readonly JsonMap[] = [];
  #fetchedMillis = -Infinity;
  #triedMillis = -Infinity;
  /** The fetch in flight. It is shared, because many tokens may arrive at once after a key rotation. */
  #fetching: Promise<void> | undefined;

  constructor(platform: Platform, issuer: Pick<OpenIdIssuer, 'url' | 'discoveryUrl' | 'ca'>) {
    this.#platform = platform;
    this.#issuer = issuer;
  }

  /** Returns the cached keys. Old ones are refreshed in the background, so that valid tokens never wait for the issuer. */
  current(): readonly JsonMap[] {
    if (this.#platform.clock.monotonicMillis() - this.#fetchedMillis > keysMillisMax) void this.refresh();
    return this.#keys;
  }

  /** Fetches the keys. Returns the cached ones if the fetch fails or is rate limited. */
  async refresh(): Promise<readonly JsonMap[]> {
    const now = this.#platform.clock.monotonicMillis();
    if (this.#fetching === undefined && now - this.#triedMillis >= betweenFetchesMillis) {
      this.#triedMillis = now;
      this.#fetching = this.#fetch().finally(() => (this.#fetching = undefined));
    }
    await this.#fetching;
    return this.#keys;
  }

  async #fetch(): Promise<void> {
    const { url, discoveryUrl } = this.#issuer;
    try {
      const document = await this.#get(discoveryUrl ?? `${url.replace(/\/$/, '')}${wellKnownPath}`);
      if (document['issuer'] !== url) {
        const got = JSON.stringify(textOf(document['issuer']));
        throw new NetworkError(
          'EOTHER',
          `issuer did not match the issuer returned by provider, expected "${url}" got ${got}`,
        );
      }
      const { keys } = await this.#get(textOf(document['jwks_uri']));
      if (!Array.isArray(keys)) throw new NetworkError('EOTHER', 'the jwks_uri did not return a key set');
      this.#keys = listOf(keys).map(mapOf);
      this.#platform.lastingErrors?.clear('OIDC keys', url);
      this.#fetchedMillis = this.#platform.clock.monotonicMillis();
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      this.#platform.lastingErrors?.publish({
        component: 'OIDC keys',
        object: url,
        cause: error.message,
        lifetimeMillis: reportedMillis,
      });
      this.#platform.logger.warn('failed to fetch OIDC signing keys', { issuer: url, error: error.message });
    }
  }

  /** Fetches a JSON document. Rejects with NetworkError on any failure. */
  async #get(url: string): Promise<JsonMap> {
    const text = await fetchDocument(this.#platform, { url, ca: this.#issuer.ca });
    try {
      return mapOf(JSON.parse(text));
    } catch (error) {
      throw new NetworkError('EOTHER', `${url} returned invalid JSON`, { cause: error });
    }
  }
}
