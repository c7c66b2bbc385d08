import { unauthorized } from '../../../api/meta/errors.ts';
import { decodeBase64 } from '../../../base/base64.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { HttpServerRequest } from '../../../platform/http.ts';
import { offeredProtocols } from '../../../streaming/web-socket.ts';

const prefix = 'base64url.bearer.authorization.k8s.io.';

/**
 * Moves a bearer token from the WebSocket subprotocols to the Authorization header, so that it is neither
 * echoed nor proxied. Browsers send tokens this way because they cannot set headers on a WebSocket.
 *
 * @throws ApiError Unauthorized if the token is malformed or is the only subprotocol
 */
export function withProtocolToken(request: HttpServerRequest): HttpServerRequest {
  const { headers } = request;
  if (headers['sec-websocket-protocol']?.includes(prefix) !== true) return request;
  const offered = offeredProtocols(headers);
  const others = offered.filter((name) => !name.startsWith(prefix));
  const token = decodeBase64(offered.find((name) => name.startsWith(prefix))?.slice(prefix.length) ?? '');
  if (token === undefined || others.length === 0 || offered.length - others.length !== 1)
    throw unauthorized();
  const authorization = `Bearer ${decodeUtf8(token)}`;
  return { ...request, headers: { authorization, ...headers, 'sec-websocket-protocol': others.join(', ') } };
}
