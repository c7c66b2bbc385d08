/**
 * Passes one request to a guest's HTTP server, as Node's own IncomingMessage and ServerResponse, because frameworks
 * extend those.
 *
 * Invariants:
 * - Each request has its own connection, and its response is delivered whole.
 * - Nothing here uses Node's clock or timers, so a response has no `Date` header.
 */

import { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../src/platform/http.ts';

export interface IncomingRequest {
  readonly socket: Socket;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Settles when the socket has closed. Rejects with a NetworkError if the response was not complete. */
  readonly result: Promise<HttpResponse>;
}

export function openRequest({ method, path, headers, body }: HttpRequest): IncomingRequest {
  const chunks: Buffer[] = [];
  const ignore = (): Duplex => stream;
  const stream: Duplex = new Duplex({
    read() {},
    write: (chunk: Buffer, _encoding, done) => void (chunks.push(chunk) && done()),
  });
  const options = { setTimeout: ignore, setKeepAlive: ignore, setNoDelay: ignore, address: () => ({}) };
  const socket = Object.assign(stream, options) as unknown as Socket;
  const all = { ...headers, ...(body.length > 0 && { 'content-length': String(body.length) }) };
  const request = Object.assign(new IncomingMessage(socket), {
    method,
    url: path,
    headers: all,
    rawHeaders: Object.entries(all).flat(),
    httpVersion: '1.1',
    httpVersionMajor: 1,
    httpVersionMinor: 1,
    complete: true,
  });
  request.push(Buffer.from(body));
  request.push(null);
  const response = Object.assign(new ServerResponse(request), { sendDate: false, shouldKeepAlive: false });
  Object.defineProperty(response, 'chunkedEncoding', { get: () => false, set() {} });
  response.assignSocket(socket);
  let isComplete = false;
  response.once('finish', () => {
    isComplete = true;
    socket.destroy();
  });
  socket.on('drain', () => response.emit('drain')).on('error', ignore);
  const result = new Promise<HttpResponse>((resolve, reject) =>
    socket.once('close', () =>
      isComplete
        ? resolve(parseResponse(Buffer.concat(chunks)))
        : reject(new NetworkError('ECONNRESET', 'the program closed the connection without a response')),
    ),
  );
  return { socket, request, response, result };
}

function parseResponse(bytes: Buffer): HttpResponse {
  const end = bytes.indexOf('\r\n\r\n');
  const [statusLine = '', ...lines] = bytes.toString('latin1', 0, end).split('\r\n');
  const status = Number(statusLine.split(' ')[1]);
  const rest = bytes.subarray(end + 4);
  if (status < 200 && rest.length > 0) return parseResponse(rest);
  const headers = new Headers(lines.map((line) => line.split(/: (.*)/, 2) as [string, string]));
  headers.delete('transfer-encoding');
  return { status, headers: Object.fromEntries(headers), body: new Uint8Array(rest) };
}
