import { NetworkError } from '../../errors.ts';
import type { HttpRequestOptions } from '../../http.ts';
import type { Address } from '../../network.ts';
import { addressText, connectError } from '../system-errors.ts';

/** Code shared by outgoing HTTP/1.1 and HTTP/2 requests. */

const responseHeadMillisDefault = 30_000;

export interface ResponseDeadline {
  /** Stops the timeout once the response head has arrived. The body has no deadline. */
  headReceived(): void;
  /** Releases the timer and the abort listener once the request is over. */
  ended(): void;
}

/** Calls `giveUp` if the response head does not arrive in time or the signal aborts. */
export function startResponseDeadline(
  address: Address,
  { signal, timeoutMillis = responseHeadMillisDefault }: HttpRequestOptions,
  giveUp: (error: NetworkError) => void,
): ResponseDeadline {
  const timer = setTimeout(() => {
    const message = `connection to ${addressText(address)} failed: no response within ${timeoutMillis} ms`;
    giveUp(new NetworkError('ETIMEDOUT', message));
  }, timeoutMillis);
  const abort = (): void => giveUp(abortedError(address));
  signal?.addEventListener('abort', abort, { once: true });
  return {
    headReceived: () => clearTimeout(timer),
    ended() {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    },
  };
}

export function abortedError(address: Address): NetworkError {
  return new NetworkError('ABORTED', `the request to ${addressText(address)} was aborted`);
}

/**
 * Yields a response body as plain Uint8Arrays, because Buffer's `slice` does not copy.
 *
 * @throws NetworkError
 */
export async function* bodyOf(
  incoming: AsyncIterable<Buffer>,
  address: Address,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  try {
    for await (const { buffer, byteOffset, byteLength } of incoming)
      yield new Uint8Array(buffer, byteOffset, byteLength);
  } catch (error) {
    throw signal?.aborted === true ? abortedError(address) : connectError(error, address);
  }
}
