import { ApiError, type StatusReason } from '../../../../src/api/meta/status.ts';
import { Semaphore } from '../../../../src/base/semaphore.ts';
import { UserError } from '../../../../src/base/user-error.ts';
import { Backoff, type BackoffOptions } from '../../../../src/client/backoff.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Platform } from '../../../../src/platform/platform.ts';

/** Shorter than the backoff of controllers, because every delay of the driver distorts the results. */
export const driverBackoff: BackoffOptions = { baseMillis: 50, maxMillis: 500 };
const inFlightMax = 64;
/** A request fails permanently once the API server has been unavailable for this long. */
const outageMillisMax = 60_000;
/** Admission reads caches, so it may briefly reject a pod whose namespace or PriorityClass is new. */
const forbiddenMillisMax = 2000;

/** Sends idempotent API requests, a bounded number at a time, and retries them through outages. */
export class Requests {
  readonly #platform: Platform;
  readonly #signal: AbortSignal;
  readonly #slots = new Semaphore(inFlightMax);
  readonly #inFlight = new Set<Promise<unknown>>();

  /** After `signal` aborts, no more requests are sent. */
  constructor(platform: Platform, signal: AbortSignal) {
    this.#platform = platform;
    this.#signal = signal;
  }

  /**
   * Returns the response, or undefined if the request failed for one of the `accepted` reasons or was aborted.
   * `operation` completes "failed to".
   *
   * @throws UserError if the API server rejects the request or stays unavailable
   */
  send<T>(
    operation: string,
    request: () => Promise<T>,
    ...accepted: readonly StatusReason[]
  ): Promise<T | undefined> {
    const { clock, random } = this.#platform;
    return this.#slots.run(async () => {
      const backoff = new Backoff(random, driverBackoff);
      const sinceMillis = clock.monotonicMillis();
      while (!this.#signal.aborted) {
        const response = request();
        this.#inFlight.add(response);
        try {
          return await response;
        } catch (error) {
          if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
          if (error instanceof ApiError && accepted.includes(error.reason)) return undefined;
          if (clock.monotonicMillis() - sinceMillis >= retryMillisOf(error))
            throw new UserError(`failed to ${operation}: ${error.message}`, { cause: error });
        } finally {
          this.#inFlight.delete(response);
        }
        await clock.sleep(backoff.nextMillis());
      }
      return undefined;
    });
  }

  /** Resolves once the requests that are in flight have ended. */
  async drain(): Promise<void> {
    await Promise.allSettled(this.#inFlight);
  }
}

function retryMillisOf(error: ApiError | NetworkError): number {
  if (error instanceof NetworkError) return error.code === 'EUNTRUSTED' ? 0 : outageMillisMax;
  if (error.reason === 'Forbidden') return forbiddenMillisMax;
  return error.code >= 500 || error.code === 429 || error.reason === 'Conflict' ? outageMillisMax : 0;
}
