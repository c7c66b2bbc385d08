import type { Server, Socket } from 'node:net';

import { handshakeMillisMax } from './tls.ts';

/**
 * Hides each connection from the current listeners of a TLS server until its first bytes arrive. Creating and
 * releasing TLS state for thousands of idle connections would block the event loop for seconds. `onTimeout` is called
 * before a connection is closed for sending nothing.
 */
export function deferHandshakes(server: Server, onTimeout: (socket: Socket) => void): void {
  const listeners = server.listeners('connection');
  server.removeAllListeners('connection');
  server.on('connection', (socket: Socket) => {
    const drop = (): void => void socket.destroy();
    const timer = setTimeout(() => {
      onTimeout(socket);
      drop();
    }, handshakeMillisMax);
    const start = (): void => {
      clearTimeout(timer);
      if (socket.destroyed || socket.readableLength === 0) return drop();
      for (const listener of listeners) listener.call(server, socket);
    };
    socket.on('error', drop);
    socket.once('close', () => clearTimeout(timer));
    // A stream repeats `readable` for a new listener only from the next tick on.
    socket.once('readable', () => process.nextTick(start));
  });
}
