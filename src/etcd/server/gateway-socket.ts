/** The WebSocket conventions of etcd's gateway (grpc-websocket-proxy). */

import type { HttpRequest } from '../../platform/http.ts';
import type { SendChunk } from '../../streaming/body-socket.ts';
import { offeredProtocols, webSocketHeaders } from '../../streaming/web-socket.ts';

type Headers = HttpRequest['headers'];

export interface Handshake {
  /** The request's headers, with the caller's token in `authorization`. */
  readonly request: Headers;
  readonly response: Headers;
}

const bearerProtocol = 'Bearer';
const lineFeed = 0x0a;

/**
 * Returns undefined unless the request is a WebSocket upgrade. Browsers cannot set its headers, so the token
 * may also be in the cookie `token`, or in the subprotocols `Bearer, TOKEN`.
 */
export function readHandshake({ method, headers }: HttpRequest): Handshake | undefined {
  if (method !== 'GET' || !/\bupgrade\b/i.test(headers['connection'] ?? '')) return undefined;
  const [first, second] = offeredProtocols(headers);
  const protocol = first === bearerProtocol ? first : '';
  // Other subprotocols are ignored instead of rejected.
  const accepted = webSocketHeaders({ ...headers, 'sec-websocket-protocol': protocol }, [protocol]);
  if (accepted === undefined) return undefined;
  const cookie = /(?:^|;)\s*token="?([^;"]*)/.exec(headers['cookie'] ?? '')?.[1];
  const token = cookie ?? (protocol === bearerProtocol ? second : undefined);
  return {
    request: token === undefined ? headers : { ...headers, authorization: token },
    response: accepted.headers,
  };
}

/** Sends each line of a response as one text message. A line must end at the end of a chunk. */
export const sendLines: SendChunk = (socket, chunk) => {
  const endsLine = chunk.at(-1) === lineFeed;
  return socket.sendTextFragment(endsLine ? chunk.subarray(0, -1) : chunk, endsLine);
};
