import type { Server } from 'node:http';
import type { Socket } from 'node:net';

/** How long to keep discarding a client's data after the error response. */
const drainMillis = 1_000;

const statuses: Readonly<Record<string, string>> = {
  HPE_HEADER_OVERFLOW: '431 Request Header Fields Too Large',
  HPE_CHUNK_EXTENSIONS_OVERFLOW: '413 Payload Too Large',
  ERR_HTTP_REQUEST_TIMEOUT: '408 Request Timeout',
};

/**
 * Responds to malformed HTTP requests, then briefly drains the connection. Node's default handler closes it
 * immediately, so a client that is still sending may never see the response.
 */
export function rejectMalformedRequests(server: Server): void {
  const rejected = new WeakSet<Socket>();
  server.on('clientError', (error: NodeJS.ErrnoException, stream) => {
    const socket = stream as Socket & { readonly _httpMessage?: { readonly headersSent: boolean } | null };
    // Any further data causes more parse errors.
    if (rejected.has(socket)) return;
    rejected.add(socket);
    const isLost = error.code === 'ECONNRESET' || error.code === 'ERR_TLS_HANDSHAKE_TIMEOUT';
    if (isLost || !socket.writable || socket._httpMessage?.headersSent === true) {
      socket.destroy(error);
      return;
    }
    socket.on('error', () => {});
    socket.end(`HTTP/1.1 ${statuses[error.code ?? ''] ?? '400 Bad Request'}\r\nConnection: close\r\n\r\n`);
    const timer = setTimeout(() => socket.destroy(), drainMillis);
    socket.once('close', () => clearTimeout(timer));
  });
}
