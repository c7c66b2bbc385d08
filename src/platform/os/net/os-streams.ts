import { createConnection, createServer, isIP, type Server } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { TLSSocket } from 'node:tls';

import { reloadNow } from '../../../base/reloadable.ts';
import { NetworkError } from '../../errors.ts';
import { isUnixSocket } from '../../network.ts';
import type { Address, Listener, TlsMaterial } from '../../network.ts';
import type { ByteStream, StreamConnectOptions, StreamEvents, Streams } from '../../streams.ts';
import { SocketStream, forwardEvents } from './socket-stream.ts';
import { clientTlsOptions, noMaterialError } from './tls.ts';
import { listenOn } from './listening.ts';
import { addressText, connectError, tryDial } from '../system-errors.ts';

const connectMillisDefault = 5_000;

/** With `received`, it takes over that server's socket. */
export function listenForStreams(
  address: Address,
  accept: (stream: ByteStream) => StreamEvents,
  received?: Server,
): Promise<Listener> {
  const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
    forwardEvents(socket, accept(new SocketStream(socket)));
  });
  // The proxy and the DNS server open a second connection for one that they accept.
  return listenOn(server, address, { received, descriptors: 2 });
}

/** Implements Streams with TCP and Unix sockets. */
export class OsStreams implements Streams {
  readonly #tls: TlsMaterial | undefined;

  constructor(tls: TlsMaterial | undefined) {
    this.#tls = tls;
  }

  listen(address: Address, accept: (stream: ByteStream) => StreamEvents): Promise<Listener> {
    return listenForStreams(address, accept);
  }

  connect(address: Address, events: StreamEvents, options: StreamConnectOptions = {}): Promise<ByteStream> {
    const { timeoutMillis = connectMillisDefault, tls = 'none', protocol } = options;
    return new Promise((resolve, reject) => {
      const target = isUnixSocket(address) ? { path: address.host } : { ...address, noDelay: true };
      const tcp = { ...target, allowHalfOpen: true };
      const socket = tryDial(address, () =>
        tls === 'none'
          ? createConnection(tcp)
          : connectTls({
              ...tcp,
              ...clientTlsOptions(reloadNow(tls === 'mutual' ? this.#material() : tls), protocol),
              ...(isIP(address.host) === 0 && { servername: address.host }),
            }),
      );
      const timer = setTimeout(() => {
        const message = `connection to ${addressText(address)} failed: no response within ${timeoutMillis} ms`;
        socket.destroy(new NetworkError('ETIMEDOUT', message));
      }, timeoutMillis);
      const fail = (error: Error): void => {
        clearTimeout(timer);
        reject(connectError(error, address));
      };
      socket.once('error', fail);
      socket.once(tls === 'none' ? 'connect' : 'secureConnect', () => {
        clearTimeout(timer);
        if (tls !== 'none' && protocol !== undefined && (socket as TLSSocket).alpnProtocol !== protocol) {
          const message = `connection to ${addressText(address)} failed: the server does not support ${protocol}`;
          socket.destroy(new NetworkError('EOTHER', message));
          return;
        }
        socket.off('error', fail);
        forwardEvents(socket, events);
        resolve(new SocketStream(socket));
      });
    });
  }

  #material(): TlsMaterial {
    if (this.#tls === undefined) throw noMaterialError();
    return this.#tls;
  }
}
