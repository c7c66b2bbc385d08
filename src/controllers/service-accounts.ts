import { isApiError } from '../api/meta/status.ts';
import type { ServiceAccount } from '../api/types/core.ts';
import { must } from '../base/assert.ts';
import type { ApiClient } from '../client/api-client.ts';
import { serviceAccounts } from '../client/resources.ts';
import { isMisdated, type TokenDates } from '../client/token-dates.ts';
import type { Platform } from '../platform/platform.ts';
import { isRequestError } from './request-error.ts';

const namespace = 'kube-system';
const tokenSeconds = 3600;
/** Fraction of a token's lifetime after which it is renewed. */
const renewalFraction = 0.8;
const retryMillis = 500;
/** Interval between checks for tokens to renew. It is much shorter than a token's lifetime. */
const renewalCheckMillis = 60_000;

/** The fields of an authentication.k8s.io/v1 TokenRequest that are used here. */
interface TokenRequest {
  readonly spec: { readonly expirationSeconds?: number };
  readonly status: { readonly token: string; readonly expirationTimestamp: string };
}

/**
 * Provides clients that authenticate as each controller's service account (kube-controller-manager's
 * `--use-service-account-credentials`), so that every controller has only the permissions of its role.
 */
export class ControllerAccounts {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #pendingTokens = new Map<string, Promise<void>>();
  readonly #tokens = new Map<string, TokenDates & { readonly token: string }>();

  /** `client` must be allowed to create service accounts and their tokens. */
  constructor(platform: Platform, client: ApiClient) {
    this.#platform = platform;
    this.#client = client;
  }

  /**
   * Obtains a token for the account, or returns undefined if it has one. Tokens are requested lazily, because
   * most controllers are idle in most clusters.
   */
  ensureToken(name: string, signal: AbortSignal): Promise<void> | undefined {
    const known = this.#tokens.get(name);
    if (known !== undefined && !isMisdated(this.#platform.clock, known)) return undefined;
    return this.#pendingTokens.getOrInsertComputed(name, () =>
      this.#renew(name, signal).finally(() => this.#pendingTokens.delete(name)),
    );
  }

  /** Returns a client that authenticates as the account. Await `ensureToken` before its first request. */
  clientOf(name: string): ApiClient {
    const tokenOf = (): string => must(this.#tokens.get(name), 'the account must be opened before use').token;
    return this.#client.withToken?.(tokenOf) ?? this.#client;
  }

  /** Renews tokens until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    while (!signal.aborted) {
      await clock.sleep(renewalCheckMillis, signal);
      for (const [name, { requestedAtMillis, lifetimeMillis }] of this.#tokens)
        if (requestedAtMillis + lifetimeMillis * renewalFraction <= clock.monotonicMillis())
          await this.#renew(name, signal);
    }
  }

  async #renew(name: string, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    while (!signal.aborted) {
      try {
        const requestedAtMillis = clock.monotonicMillis();
        const { spec, status } = await this.#request(name);
        const lifetimeMillis = (spec.expirationSeconds ?? tokenSeconds) * 1000;
        this.#tokens.set(name, { ...status, requestedAtMillis, lifetimeMillis });
        break;
      } catch (error) {
        if (!isRequestError(error)) throw error;
        this.#platform.lastingErrors?.publish({
          component: 'controller tokens',
          object: name,
          cause: error.message,
        });
        logger.debug('failed to get a controller token, retrying', { account: name, error: error.message });
        await clock.sleep(retryMillis, signal);
      }
    }
    this.#platform.lastingErrors?.clear('controller tokens', name);
  }

  async #request(name: string): Promise<TokenRequest> {
    const accounts = this.#client.resource(serviceAccounts);
    const body = {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      spec: { expirationSeconds: tokenSeconds },
    };
    const requestToken = async (): Promise<TokenRequest> =>
      await accounts.subresource<TokenRequest>('POST', name, 'token', { namespace, body });
    try {
      return await requestToken();
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
    const account: Omit<ServiceAccount, 'metadata'> = { apiVersion: 'v1', kind: 'ServiceAccount' };
    try {
      await accounts.create({ ...account, metadata: { name, namespace } });
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
    return requestToken();
  }
}
