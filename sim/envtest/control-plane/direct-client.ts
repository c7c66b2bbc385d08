import type { ApiClient } from '../../../src/client/api-client.ts';
import { createApiClient } from '../../../src/client/http-api-client.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Http, HttpHandler } from '../../../src/platform/http.ts';
import type { Platform } from '../../../src/platform/platform.ts';

/**
 * Returns an administrator's client that calls the handler of an API server in the same thread. It needs no
 * certificate, which matters under envtest, because only the test holds the key of the client CA.
 */
export function createDirectClient(platform: Platform, handle: HttpHandler, user: string): ApiClient {
  const identity = { user, groups: ['system:masters'] };
  const http: Http = {
    serve: (...args) => platform.network.http.serve(...args),
    async request(_address, request, { signal }) {
      // A turn of the event loop, so that a busy controller cannot starve the server's sockets.
      await platform.clock.sleep(0);
      if (signal?.aborted === true) throw abortedError();
      const response = await handle({ ...request, identity, remoteHost: '127.0.0.1' });
      const { body } = response;
      return body instanceof Uint8Array ? response : { ...response, body: untilAborted(body, signal) };
    },
  };
  return createApiClient(
    { ...platform, metrics: undefined, network: { ...platform.network, http } },
    { servers: [{ host: 'in-process', port: 0 }], tls: 'mutual', userAgent: user.replace(/^system:/, '') },
  );
}

/** Ends a streamed response when the client gives up, as closing a connection would. */
async function* untilAborted(
  body: AsyncIterable<Uint8Array>,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array, void> {
  const chunks = body[Symbol.asyncIterator]();
  const close = (): void => void chunks.return?.();
  const isAborted = (): boolean => signal?.aborted === true;
  signal?.addEventListener('abort', close);
  try {
    while (!isAborted()) {
      const { done, value } = await chunks.next();
      if (done === true) break;
      yield value;
    }
    if (isAborted()) throw abortedError();
  } finally {
    signal?.removeEventListener('abort', close);
    close();
  }
}

function abortedError(): NetworkError {
  return new NetworkError('ABORTED', 'the request was aborted');
}
