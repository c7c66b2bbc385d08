import { unauthorized } from '../../../api/meta/errors.ts';
import { decodeBase64 } from '../../../base/base64.ts';
import { decodeUtf8 } from '../../../base/bytes.ts';
import type { HttpServerRequest } from '../../../platform/http.ts';
import { offeredProtocols } from '../../../streaming/web-socket.ts';

const prefix = 'base64url.bearer.authorization.k8s.io.';

/**
 * Browsers cannot give a WebSocket an Authorization header: they offer their token as a protocol. This is the request with the token
 * where others have it, so that it is neither said back nor handed on.
 *
 * @throws ApiError Unauthorized when it cannot be read, or is all that is offered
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
