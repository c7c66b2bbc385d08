import { assert, AssertionError } from '../../base/assert.ts';
import { NetworkError } from '../errors.ts';
import type { Http } from '../http.ts';

/**
 * An HTTP client that sends every request to the page's origin and ignores the address, because a page may
 * not contact other servers.
 */
export const browserHttp: Http = {
  serve() {
    throw new AssertionError('a browser cannot serve HTTP');
  },
  async request(_address, { method, path, headers, body }, { signal, timeoutMillis = 30_000 }, accept) {
    assert(accept === undefined, 'a browser cannot upgrade a connection');
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), timeoutMillis);
    const signals = signal === undefined ? [timeout.signal] : [timeout.signal, signal];
    try {
      const response = await fetch(path, {
        method,
        headers,
        body: body.length === 0 ? null : new Uint8Array(body),
        signal: AbortSignal.any(signals),
        // Authenticate with the bearer token only.
        credentials: 'omit',
        cache: 'no-store',
        redirect: 'error',
      });
      return {
        status: response.status,
        headers: Object.fromEntries(response.headers),
        body: chunksOf(response.body, signal),
      };
    } catch (error) {
      if (timeout.signal.aborted)
        throw new NetworkError('ETIMEDOUT', `no response within ${timeoutMillis} ms`, { cause: error });
      throw toNetworkError(error, signal);
    } finally {
      clearTimeout(timer);
    }
  },
};

async function* chunksOf(
  body: ReadableStream<Uint8Array> | null,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, void> {
  const reader = body?.getReader();
  if (reader === undefined) return;
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      yield value;
    }
  } catch (error) {
    throw toNetworkError(error, signal);
  } finally {
    // Cancel the rest of the body when the consumer stops reading.
    reader.cancel().catch(() => {});
  }
}

/** Converts a fetch error. Browsers do not reveal why a request failed. */
function toNetworkError(error: unknown, signal: AbortSignal | undefined): NetworkError {
  return signal?.aborted === true
    ? new NetworkError('ABORTED', 'the request was aborted', { cause: error })
    : new NetworkError('EOTHER', 'the server did not respond', { cause: error });
}
