/** Passes a response from one simulated process to another. */

import type { Clock } from '../../../src/platform/clock.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpResponse } from '../../../src/platform/http.ts';

/**
 * Waits for a response that arrives in an event of another process, and settles in an event of the process that owns
 * `clock`. That process therefore does not continue while it is paused, or after it has ended.
 */
export function awaitResponse(
  pending: Promise<HttpResponse>,
  clock: Clock,
  { signal, timeoutMillis }: { readonly signal?: AbortSignal | undefined; readonly timeoutMillis?: number },
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new NetworkError('ABORTED', 'the request was aborted'));
    const expire = (): void => reject(new NetworkError('ETIMEDOUT', `no response in ${timeoutMillis} ms`));
    const timer = timeoutMillis === undefined ? undefined : clock.setTimer(timeoutMillis, expire);
    const settle = (): void => {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
      clock.setTimer(0, () => void pending.then(resolve, reject));
    };
    signal?.addEventListener('abort', abort);
    pending.then(settle, settle);
  });
}
