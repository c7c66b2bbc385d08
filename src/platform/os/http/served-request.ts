import { ServerResponse } from 'node:http';
import type { IncomingMessage, OutgoingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';

import { must } from '../../../base/assert.ts';
import { emptyBytes } from '../../../base/bytes.ts';
import { containStream } from '../../contained-stream.ts';
import type { Containment } from '../../containment.ts';
import { DiskError, NetworkError } from '../../errors.ts';
import {
  bodyTooLargeResponse,
  internalErrorResponse,
  requestBodyBytesMax,
  withoutQuery,
} from '../../http.ts';
import type { HttpHandler, HttpResponse, HttpServerRequest } from '../../http.ts';
import type { LogFields } from '../../logger.ts';
import { flatHeaders, repeatedHeaders } from './headers.ts';
import { transferOf } from './response-transfer.ts';
import { takeOver } from '../net/socket-stream.ts';
import { systemCode } from '../system-errors.ts';
import { peerIdentity } from '../net/tls.ts';
import { bodyDroppedResponse } from '../../unfinished-bodies.ts';
import type { UnfinishedBodies } from '../../unfinished-bodies.ts';

/** A listener's request handler and options. */
export interface Service {
  readonly handle: HttpHandler;
  readonly containment: Containment;
  readonly reportsLargeBodies: boolean;
  readonly unfinished: UnfinishedBodies;
}

/** A request's body, or the fact that it exceeded the limit. */
type Body = Uint8Array | 'too-large';

/** Serves one request of HTTP/1.1: reads its body, calls the handler and writes the response. */
export function serveRequest(service: Service, request: IncomingMessage, response: ServerResponse): void {
  const { 'content-length': length = '0', 'transfer-encoding': encoding } = request.headers;
  // Most requests have no body, so there is nothing to wait for.
  if (length === '0' && encoding === undefined) void respond(service, request, emptyBytes, response);
  else readBody(service, request, response);
}

/**
 * Reads the request body and then responds, unless the client disconnects first. The rest of a rejected body is
 * read and discarded, because a client that is disconnected while sending never sees the response.
 */
function readBody(service: Service, request: IncomingMessage, response: ServerResponse): void {
  let state: 'reading' | 'dropped' | 'too-large' = 'reading';
  let length = 0;
  const body = service.unfinished.open(request.socket.remoteAddress ?? '', () => (state = 'dropped'));
  request.on('error', () => {});
  request.on('close', () => body.take());
  request.on('data', (chunk: Buffer) => {
    length += chunk.length;
    if (length <= requestBodyBytesMax) body.append(chunk);
    else if (state !== 'too-large') {
      state = 'too-large';
      body.take();
      void respond(service, request, 'too-large', response);
    }
  });
  request.on('end', () => {
    if (state === 'reading') void respond(service, request, body.take(), response);
    else if (state === 'dropped') void write(service, response, bodyDroppedResponse);
  });
}

/** Serves an upgrade request, which has no body. */
export async function serveUpgrade(
  service: Service,
  request: IncomingMessage,
  socket: Socket,
  rest: Buffer,
): Promise<void> {
  const ignoreLoss = (): void => {};
  // Node has removed its listeners from the socket, and an unhandled error would crash the process.
  socket.on('error', ignoreLoss);
  const response = new ServerResponse(request);
  try {
    response.assignSocket(socket);
  } catch (error) {
    if (systemCode(error) !== 'ERR_HTTP_SOCKET_ASSIGNED') throw error;
    // An earlier pipelined request still awaits its response, so the connection cannot be upgraded.
    socket.destroy();
    return;
  }
  const result = await callHandler(service, request, emptyBytes, response);
  if (result.upgrade === undefined) {
    response.once('finish', () => socket.end());
    return write(service, response, withConnectionClose(result));
  }
  response.detachSocket(socket);
  const lines = Object.entries(result.headers).map(([name, value]) => `${name}: ${value}\r\n`);
  for (const cookie of result.cookies ?? []) lines.push(`set-cookie: ${cookie}\r\n`);
  socket.write(`HTTP/1.1 101 Switching Protocols\r\n${lines.join('')}\r\n`);
  takeOver(socket, rest, containStream(service.containment, result.upgrade));
  socket.off('error', ignoreLoss);
}

async function respond(
  service: Service,
  request: IncomingMessage,
  body: Body,
  response: ServerResponse,
): Promise<void> {
  if (body !== 'too-large')
    return write(service, response, await callHandler(service, request, body, response));
  const rejection = service.reportsLargeBodies
    ? await callHandler(service, request, body, response)
    : bodyTooLargeResponse;
  return write(service, response, withConnectionClose(rejection));
}

function withConnectionClose(response: HttpResponse): HttpResponse {
  return { ...response, headers: { ...response.headers, connection: 'close' } };
}

async function callHandler(
  service: Service,
  request: IncomingMessage,
  body: Body,
  response: ServerResponse,
): Promise<HttpResponse> {
  try {
    return await service.handle(serverRequestOf(request, body, response));
  } catch (error) {
    service.containment.contain('request', error, logFieldsOf(request));
    return internalErrorResponse;
  }
}

function logFieldsOf({ method, url = '' }: IncomingMessage): LogFields {
  return { method, path: withoutQuery(url) };
}

function serverRequestOf(request: IncomingMessage, body: Body, response: ServerResponse): HttpServerRequest {
  const identity = peerIdentity(request.socket);
  const repeated = repeatedHeaders(request);
  let signal: AbortSignal | undefined;
  return {
    method: must(request.method),
    path: must(request.url),
    headers: flatHeaders(request.headers),
    body: body === 'too-large' ? emptyBytes : body,
    remoteHost: request.socket.remoteAddress ?? '',
    disconnectSignal: () => (signal ??= disconnectSignalOf(response)),
    transfer: () => transferOf(request.socket, response),
    identity,
    ...(repeated !== undefined && { repeated }),
    ...(body === 'too-large' && { isBodyTooLarge: true }),
  };
}

/** Returns a signal that aborts if the client disconnects before the response is complete. */
function disconnectSignalOf(response: ServerResponse): AbortSignal {
  const controller = new AbortController();
  const check = (): void => {
    if (!response.writableFinished) controller.abort();
  };
  if (response.destroyed) check();
  else response.once('close', check);
  return controller.signal;
}

async function write(
  { containment }: Service,
  response: ServerResponse,
  result: HttpResponse,
): Promise<void> {
  const { status, cookies, body } = result;
  const headers = cookies === undefined ? result.headers : { ...result.headers, 'set-cookie': [...cookies] };
  response.on('error', destroy);
  try {
    if (body instanceof Uint8Array) {
      writeHead(response, status, { ...headers, 'content-length': body.length });
      if (!response.destroyed) response.end(body);
      return;
    }
    writeHead(response, status, headers);
    await stream(response, body);
  } catch (error) {
    containment.contain(body instanceof Uint8Array ? 'request' : 'watch', error, logFieldsOf(response.req));
    // The `close` event then ends the body's iterator.
    response.destroy();
  }
}

/**
 * Writes the response head. Node may reject a proxied head as invalid, in which case the connection is
 * closed.
 */
function writeHead(response: ServerResponse, status: number, headers: OutgoingHttpHeaders): void {
  try {
    if (!response.destroyed) response.writeHead(status, headers);
  } catch (error) {
    if (systemCode(error) === '') throw error;
    response.destroy();
  }
}

function destroy(this: ServerResponse): void {
  this.destroy();
}

/** Streams the body with backpressure, and closes its iterator as soon as the client disconnects. */
async function stream(response: ServerResponse, body: AsyncIterable<Uint8Array>): Promise<void> {
  const iterator = body[Symbol.asyncIterator]();
  const client = { isGone: false, ready: (): void => {} };
  const onDisconnect = (): void => {
    if (client.isGone || response.writableFinished) return;
    client.isGone = true;
    client.ready();
    // Close the iterator now, because an idle watch may never produce another chunk.
    void iterator.return?.();
  };
  response.on('drain', () => client.ready());
  response.on('close', onDisconnect);
  if (response.destroyed) onDisconnect();
  // Send the head immediately, because a watch may wait a long time for its first event.
  else response.flushHeaders();
  try {
    while (!client.isGone) {
      const next = await iterator.next();
      if (next.done === true) break;
      if (client.isGone || response.write(next.value)) continue;
      await new Promise<void>((resolve) => {
        client.ready = resolve;
      });
    }
    if (!client.isGone) response.end();
  } catch (error) {
    // The body's source (a proxied stream or a file) failed, so break the client's connection too.
    if (!(error instanceof NetworkError || error instanceof DiskError)) throw error;
    client.isGone = true;
    response.destroy();
  }
}
