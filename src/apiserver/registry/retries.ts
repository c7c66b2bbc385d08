import { ApiError } from '../../api/meta/status.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';

/** These errors are expected when there are concurrent writers or a cache is not filled yet. */
const expectedReasons: ReadonlySet<string> = new Set(['Conflict', 'NotFound', 'TooManyRequests', 'Timeout']);

/** The longest delay after repeated unexpected exceptions. */
const delayMillisMax = 60_000;
/** An attempt that waits for a webhook fails again within this time, unless the webhook has a longer timeout. */
const attemptMillisMax = 12_000;

/**
 * Logs the failures of one of the API server's own controllers and chooses the delay before its next attempt.
 * Its writes pass admission like any client's, so a policy or a webhook may reject them for any reason.
 */
export class Retries {
  readonly #platform: Platform;
  readonly #delayMillis: number;
  #exceptions = 0;

  constructor(platform: Platform, delayMillis: number) {
    this.#platform = platform;
    this.#delayMillis = delayMillis;
  }

  /**
   * Returns the delay. It is constant after API and store errors, and doubles with each unexpected exception.
   */
  failed(message: string, error: unknown): number {
    const { logger, containment } = this.#platform;
    if (error instanceof ApiError || error instanceof EtcdError) {
      const isExpected = error instanceof EtcdError || expectedReasons.has(error.reason);
      logger[isExpected ? 'debug' : 'warn'](message, { error: error.message });
      if (!isExpected)
        this.#platform.lastingErrors?.publish({
          component: 'apiserver',
          object: message,
          cause: error.message,
          lifetimeMillis: attemptMillisMax,
        });
      return this.#delayMillis;
    }
    containment.contain('reconcile', error, { task: message });
    return exponentialDelayMillis(this.#delayMillis, delayMillisMax, this.#exceptions++);
  }

  succeeded(): void {
    this.#exceptions = 0;
  }
}
