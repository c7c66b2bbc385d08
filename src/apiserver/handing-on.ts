import { NetworkError } from '../platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../platform/http.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { Tunnel } from '../streaming/tunnel.ts';

type Headers = HttpRequest['headers'];

/** Asks the other server with these headers. With `accept` it is an upgrade, and that takes the connection. */
export type Send = (headers: Headers, accept?: (stream: ByteStream) => StreamEvents) => Promise<HttpResponse>;

/** Of one connection, not of the request. */
const hops =
  /^(connection|content-length|host|keep-alive|proxy-connection|te|trailer|transfer-encoding|upgrade)$/;
/** What the user proved himself with, or says he was. */
const identity = /^(authorization$|x-remote-|impersonate-)/;

/** The protocol that a request wants to go on in, if any. */
export function upgradeOf(headers: Headers): string | undefined {
  return /upgrade/i.test(headers['connection'] ?? '') ? headers['upgrade'] : undefined;
}

/** What another server answers to a user's request with these headers; upgraded connections are joined. Rejects with NetworkError. */
export async function handOn(given: Headers, send: Send): Promise<HttpResponse> {
  const headers = without(without(given, hops), identity);
  const upgrade = upgradeOf(given);
  const tunnel = new Tunnel();
  const response = await (upgrade === undefined
    ? send(headers)
    : send({ ...headers, connection: 'Upgrade', upgrade }, tunnel.first));
  if (response.status !== 101) return { ...response, headers: without(response.headers, hops) };
  if (upgrade === undefined) throw new NetworkError('EOTHER', 'it switches protocols unasked');
  return { ...response, upgrade: tunnel.second };
}

function without(headers: Headers, names: RegExp): Headers {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !names.test(name)));
}
