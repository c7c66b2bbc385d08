import { createSocket, type Socket } from 'node:dgram';
import { isIP } from 'node:net';

import type { Datagrams, DatagramSocket } from '../../datagrams.ts';
import type { Address } from '../../network.ts';
import { listenError } from '../system-errors.ts';

/** Datagrams over Node's UDP sockets. */
export class OsDatagrams implements Datagrams {
  async open(address: Address, receive: (bytes: Uint8Array, from: Address) => void): Promise<DatagramSocket> {
    const socket = createSocket(isIP(address.host) === 6 ? 'udp6' : 'udp4');
    await new Promise<void>((resolve, reject) => {
      const fail = (error: Error): void => {
        // A failed bind leaves the descriptor open.
        socket.close();
        reject(listenError(error, address));
      };
      socket.once('error', fail);
      socket.bind({ address: address.host, port: address.port }, () => {
        socket.off('error', fail);
        resolve();
      });
    });
    return wrapDatagramSocket(socket, address.host, receive);
  }
}

/** Takes over a socket that is bound to `host`. */
export function wrapDatagramSocket(
  socket: Socket,
  host: string,
  receive: (bytes: Uint8Array, from: Address) => void,
): DatagramSocket {
  socket.on('message', (bytes, from) =>
    receive(new Uint8Array(bytes), { host: from.address, port: from.port }),
  );
  // Ignore ICMP errors for sent datagrams, and treat them as packet loss.
  socket.on('error', () => {});
  let closed: Promise<void> | undefined;
  return {
    address: { host, port: socket.address().port },
    send: (bytes, to) => {
      // A request may claim source port 0, for which Node's `send` throws.
      if (closed === undefined && to.port > 0 && to.port <= 0xffff)
        socket.send(bytes, to.port, to.host, () => {});
    },
    close: () => (closed ??= new Promise((resolve) => void socket.close(() => resolve()))),
  };
}
