import { ApiError } from '../api/meta/status.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';

/** As in client-go. */
const retriesMax = 10;
const delaySecondsMax = 30;

/**
 * Returns a function that repeats a list request after a transient failure. It is for commands that read a cluster
 * once, and so have no reflector to list again.
 */
export function createListRetrier({
  clock,
  logger,
}: Pick<Platform, 'clock' | 'logger'>): <T>(list: () => Promise<T>) => Promise<T> {
  let hasResponded = false;
  const isTransient = (error: unknown): error is Error => {
    if (error instanceof ApiError) return error.code >= 500;
    // A server that has never responded is more likely misconfigured than restarting.
    return error instanceof NetworkError && (hasResponded || error.code === 'ECONNRESET');
  };
  return async (list) => {
    for (let retries = 0; ; retries++) {
      try {
        const page = await list();
        hasResponded = true;
        return page;
      } catch (error) {
        if (!isTransient(error) || retries === retriesMax) throw error;
        logger.warn('failed to list objects, retrying', { error: error.message });
        const seconds = error instanceof ApiError ? error.status.details?.retryAfterSeconds : undefined;
        await clock.sleep(Math.min(seconds ?? 1, delaySecondsMax) * 1000);
      }
    }
  };
}
