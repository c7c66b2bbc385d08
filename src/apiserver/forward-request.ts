import { NetworkError } from '../platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../platform/http.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { Tunnel } from '../streaming/tunnel.ts';

type Headers = HttpRequest['headers'];

/** Sends the request to the backend with these headers. For an upgrade, `accept` receives the connection. */
export type Send = (headers: Headers, accept?: (stream: ByteStream) => StreamEvents) => Promise<HttpResponse>;

/** Hop-by-hop headers, which must not be forwarded. */
const hopByHopHeaders =
  /^(connection|content-length|host|keep-alive|proxy-connection|te|trailer|transfer-encoding|upgrade)$/;
/** Headers that carry the user's credentials or claimed identity. */
const identityHeaders = /^(authorization$|x-remote-|impersonate-)/;

/** Returns the protocol that a request asks to upgrade to, if any. */
export function upgradeOf(headers: Headers): string | undefined {
  return /upgrade/i.test(headers['connection'] ?? '') ? headers['upgrade'] : undefined;
}

/**
 * Proxies a user's request with the `given` headers. After an upgrade, the two connections are joined.
 * Rejects with NetworkError.
 */
export async function forwardRequest(given: Headers, send: Send): Promise<HttpResponse> {
  const headers = without(without(given, hopByHopHeaders), identityHeaders);
  const upgrade = upgradeOf(given);
  const tunnel = new Tunnel();
  const response = await (upgrade === undefined
    ? send(headers)
    : send({ ...headers, connection: 'Upgrade', upgrade }, tunnel.first));
  if (response.status !== 101) return { ...response, headers: without(response.headers, hopByHopHeaders) };
  if (upgrade === undefined)
    throw new NetworkError('EOTHER', 'the backend switched protocols without an upgrade request');
  return { ...response, upgrade: tunnel.second };
}

function without(headers: Headers, names: RegExp): Headers {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !names.test(name)));
}
