import type { Server, Socket } from 'node:net';

import { isUnixSocket, type Address, type Listener } from '../../network.ts';
import { connectionsPerListenerMax, limitConnections } from './connection-limits.ts';
import { breakSocket, endsOf, isShuttingDown } from './socket-stream.ts';
import { prepareSocketPath } from './unix-sockets.ts';
import { listenError } from '../system-errors.ts';

interface ListenOptions {
  /** A server whose socket is taken over, instead of binding one. */
  readonly received?: Server | undefined;
  /** The file descriptors that serving one connection takes. Defaults to 1. */
  readonly descriptors?: number;
}

const disconnectEvent = 'drydock-disconnect';

/** Closes the connections of a server of `listenOn`, except those whose handshake has not begun. It keeps listening. */
export function disconnectClients(server: Server): void {
  server.emit(disconnectEvent);
}

/**
 * Binds `server` and returns a Listener whose `close` also closes every accepted connection. Rejects with a
 * NetworkError that names the address and the remedy.
 */
export async function listenOn(
  server: Server,
  address: Address,
  { received, descriptors = 1 }: ListenOptions = {},
): Promise<Listener> {
  const accepted = new Set<Socket>();
  const served = new Set<Socket>();
  const secured = new Set<Socket>();
  const trackIn = (set: Set<Socket>) => (socket: Socket) => {
    set.add(socket);
    socket.once('close', () => set.delete(socket));
  };
  // A TLS server delays the listeners that precede its limits until the handshake begins.
  server.on('connection', trackIn(served));
  limitConnections(server, descriptors);
  server.on('connection', trackIn(accepted));
  server.on('secureConnection', trackIn(secured));
  const disconnect = (sockets: ReadonlySet<Socket>): void => {
    // Only a TLS socket knows whether its TCP socket is shutting down, and Node exposes it only after the handshake.
    const established = new Set<string>();
    for (const socket of secured) {
      if (isShuttingDown(socket)) socket.destroy();
      else established.add(endsOf(socket));
    }
    for (const socket of sockets) {
      if ('setSecureContext' in server && !established.has(endsOf(socket))) socket.destroy();
      else breakSocket(socket);
    }
  };
  server.on(disconnectEvent, () => disconnect(served));
  if (isUnixSocket(address)) await prepareSocketPath(address.host);
  await new Promise<void>((resolve, reject) => {
    const fail = (error: Error): void => reject(listenError(error, address));
    server.once('error', fail);
    const target = isUnixSocket(address)
      ? { path: address.host }
      : { host: address.host, port: address.port };
    // When a server fails, all its clients connect to another at once. Node's default queue holds 511.
    server.listen(received ?? target, connectionsPerListenerMax, () => {
      server.off('error', fail);
      resolve();
    });
  });
  const bound = server.address();
  const port = typeof bound === 'object' && bound !== null ? bound.port : address.port;
  let closed: Promise<void> | undefined;
  return {
    address: { host: address.host, port },
    disconnectClients: () => disconnect(served),
    close: () => {
      closed ??= new Promise<void>((resolve) => {
        server.close(() => resolve());
        disconnect(accepted);
      });
      return closed;
    },
  };
}
