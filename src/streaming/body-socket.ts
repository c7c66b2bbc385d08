import { emptyBytes } from '../base/bytes.ts';
import { NetworkError } from '../platform/errors.ts';
import type { HttpResponse } from '../platform/http.ts';
import { WebSocket } from './web-socket.ts';

const internalError = 1011;

/** Sends a chunk as one or more messages. Returns false to apply backpressure. */
export type SendChunk = (socket: WebSocket, chunk: Uint8Array) => boolean;

/**
 * Returns a response that streams `body` over a WebSocket, as browsers request for watches and logs.
 * `headers` comes from `webSocketHeaders`. `receive` is called with each message of the client.
 */
export function bodyInWebSocket(
  headers: HttpResponse['headers'],
  body: HttpResponse['body'],
  send: SendChunk,
  receive: (message: Uint8Array) => void = () => {},
): HttpResponse {
  const chunks = body instanceof Uint8Array ? [body].values() : body[Symbol.asyncIterator]();
  let wake = (): void => {};
  let isClosed = false;

  async function pump(socket: WebSocket): Promise<void> {
    try {
      for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) {
        if (isClosed) return;
        if (!send(socket, next.value)) await new Promise<void>((resolve) => (wake = resolve));
      }
      socket.close();
    } catch (error) {
      socket.close(internalError);
      // Any other error becomes an unhandled rejection, which a server process logs and survives.
      if (!(error instanceof NetworkError)) throw error;
    }
  }

  return {
    status: 101,
    headers,
    body: emptyBytes,
    upgrade: (stream) => {
      const socket = new WebSocket(stream, () => ({
        message: receive,
        drained: () => wake(),
        closed: () => {
          isClosed = true;
          wake();
          void chunks.return?.();
        },
      }));
      void pump(socket);
      return socket;
    },
  };
}
