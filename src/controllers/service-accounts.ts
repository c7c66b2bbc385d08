import { isApiError } from '../api/meta/status.ts';
import { parseTime } from '../api/formats/time.ts';
import type { ServiceAccount } from '../api/types/core.ts';
import { must } from '../base/assert.ts';
import type { ApiClient } from '../client/api-client.ts';
import { serviceAccounts } from '../client/resources.ts';
import type { Platform } from '../platform/platform.ts';
import { isRefusal } from './reconcile-loop.ts';

const namespace = 'kube-system';
const tokenSeconds = 3600;
/** Of a token's life: then there is a new one. */
const renewedAfter = 0.8;
const retryMillis = 500;
/** How often it is looked whose token is to be renewed: far more often than any is. */
const renewalCheckMillis = 60_000;

/** As far as it is read: authentication.k8s.io/v1. */
interface TokenRequest {
  readonly status: { readonly token: string; readonly expirationTimestamp: string };
}

/**
 * Clients that act as the controllers' own service accounts (kube-controller-manager's `--use-service-account-credentials`): each
 * controller may do what its role says, and nobody may do everything.
 */
export class ControllerAccounts {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #opening = new Map<string, Promise<void>>();
  readonly #tokens = new Map<string, { readonly token: string; readonly renewAtMillis: number }>();

  /** `client` may make service accounts and tokens for them. */
  constructor(platform: Platform, client: ApiClient) {
    this.#platform = platform;
    this.#client = client;
  }

  /** Until the account has a token; undefined: it has one. Most controllers have nothing to do in most clusters, and need none. */
  open(name: string, signal: AbortSignal): Promise<void> | undefined {
    if (this.#tokens.has(name)) return undefined;
    let opening = this.#opening.get(name);
    if (opening === undefined) {
      opening = this.#renew(name, signal).finally(() => this.#opening.delete(name));
      this.#opening.set(name, opening);
    }
    return opening;
  }

  /** Sends as the account, which is opened before. */
  clientOf(name: string): ApiClient {
    const tokenOf = (): string => must(this.#tokens.get(name), 'accounts are opened first').token;
    return this.#client.withToken?.(tokenOf) ?? this.#client;
  }

  /** Renews tokens until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    while (!signal.aborted) {
      await clock.sleep(renewalCheckMillis, signal);
      for (const [name, { renewAtMillis }] of this.#tokens)
        if (renewAtMillis <= clock.monotonicMillis()) await this.#renew(name, signal);
    }
  }

  async #renew(name: string, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    while (!signal.aborted) {
      try {
        const { token, expirationTimestamp } = await this.#request(name);
        const lifeMillis = (parseTime(expirationTimestamp) ?? 0) - clock.wallMillis();
        const renewAtMillis = clock.monotonicMillis() + lifeMillis * renewedAfter;
        this.#tokens.set(name, { token, renewAtMillis });
        return;
      } catch (error) {
        if (!isRefusal(error)) throw error;
        logger.debug('no token for a controller, will try again', { account: name, error: error.message });
        await clock.sleep(retryMillis, signal);
      }
    }
  }

  async #request(name: string): Promise<TokenRequest['status']> {
    const accounts = this.#client.resource(serviceAccounts);
    const body = {
      apiVersion: 'authentication.k8s.io/v1',
      kind: 'TokenRequest',
      spec: { expirationSeconds: tokenSeconds },
    };
    const ask = async (): Promise<TokenRequest['status']> =>
      (await accounts.subresource<TokenRequest>('POST', name, 'token', { namespace, body })).status;
    try {
      return await ask();
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
    const account: Omit<ServiceAccount, 'metadata'> = { apiVersion: 'v1', kind: 'ServiceAccount' };
    try {
      await accounts.create({ ...account, metadata: { name, namespace } });
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
    return ask();
  }
}
