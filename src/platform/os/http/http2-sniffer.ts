import type { Server, Socket } from 'node:net';

import { must } from '../../../base/assert.ts';
import type { ByteStream, StreamEvents } from '../../streams.ts';
import { SocketStream, forwardEvents } from '../net/socket-stream.ts';

/** A prefix of the HTTP/2 preface (RFC 9113 §3.4) that no HTTP/1.1 request shares. */
const prefaceStart = 'PRI * HTTP/2';
/** Every HTTP/1.1 request starts with a method. */
const methodStart = /^[A-Z]/;
/** Matches a complete first line that is not an HTTP/1.x request line, such as a damaged preface. */
const otherFirstLine = /^(?![^\n]* HTTP\/)[^\n]*\n/;
/** The first byte of a TLS connection: the content type of a handshake record. */
const tlsHandshake = 0x16;
/** Timeout for receiving the bytes that identify the protocol. */
const firstBytesMillisMax = 60_000;

/**
 * Diverts the HTTP/2 connections of a node:http or node:https server to `accept`. Detects them by ALPN over
 * TLS, and otherwise by their first bytes. With `acceptsPlainText`, a node:https server also serves
 * connections without TLS.
 */
export function divertHttp2(
  server: Server,
  event: 'connection' | 'secureConnection',
  accept: (stream: ByteStream) => StreamEvents,
  acceptsPlainText = false,
): void {
  const serveHttp1 = must(server.listeners(event)[0]);
  server.removeListener(event, serveHttp1 as (socket: Socket) => void);
  const serveHttp2 = (socket: Socket): void => {
    socket.setNoDelay(true);
    forwardEvents(socket, accept(new SocketStream(socket)));
  };
  server.on(event, (socket: Socket & { readonly alpnProtocol?: string | false | null }) => {
    // An earlier listener may have rejected the client's certificate.
    if (socket.destroyed) return;
    if (event === 'connection') sniff(socket, serveHttp2, () => serveHttp1.call(server, socket));
    else if (socket.alpnProtocol === 'h2') serveHttp2(socket);
    else serveHttp1.call(server, socket);
  });
  if (event === 'connection' || !acceptsPlainText) return;
  const serveTls = must(server.listeners('connection')[0]);
  server.removeListener('connection', serveTls as (socket: Socket) => void);
  server.on('connection', (socket: Socket) => {
    sniff(
      socket,
      serveHttp2,
      () => serveHttp1.call(server, socket),
      () => serveTls.call(server, socket),
    );
  });
}

function sniff(
  socket: Socket,
  serveHttp2: (socket: Socket) => void,
  serveHttp1: () => void,
  serveTls?: () => void,
): void {
  const drop = (): void => void socket.destroy();
  let first: Buffer = Buffer.alloc(0);
  const onReadable = (): void => {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) return;
    first = first.length === 0 ? chunk : Buffer.concat([first, chunk]);
    const start = first.toString('latin1', 0, prefaceStart.length);
    // Wait for more bytes. Unshifting these now would fire `readable` again immediately.
    if (start.length < prefaceStart.length && prefaceStart.startsWith(start)) return;
    const isTls = serveTls !== undefined && first[0] === tlsHandshake;
    // This is usually a TLS client, which cannot use an HTTP error. etcd's multiplexer also disconnects.
    if (!isTls && !methodStart.test(start)) return drop();
    if (!isTls && otherFirstLine.test(first.toString('latin1', 0, 1024))) return drop();
    socket.setTimeout(0);
    socket.unshift(first);
    socket.off('readable', onReadable);
    socket.off('timeout', drop);
    socket.off('error', drop);
    socket.off('end', drop);
    if (isTls) serveTls();
    else if (start === prefaceStart) serveHttp2(socket);
    else serveHttp1();
  };
  socket.setTimeout(firstBytesMillisMax, drop);
  socket.on('error', drop);
  socket.on('end', drop);
  socket.on('readable', onReadable);
}
