import type { Socket } from 'node:net';

import type { Identity } from '../../network.ts';
import type { ByteStream, StreamEvents } from '../../streams.ts';
import { messageOf } from '../system-errors.ts';
import { peerIdentity } from './tls.ts';

/** Forwards a socket's events to `events`. */
export function forwardEvents(socket: Socket, events: StreamEvents): void {
  let failure: string | undefined;
  socket.on('data', (bytes: Buffer) => {
    events.data(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  });
  socket.on('drain', () => events.drained());
  socket.on('end', () => events.ended());
  socket.on('error', (error) => {
    failure = messageOf(error);
  });
  socket.once('close', () => events.closed(failure));
}

/** Passes an upgraded HTTP connection to `accept`, along with any bytes that followed the head. */
export function takeOver(socket: Socket, rest: Buffer, accept: (stream: ByteStream) => StreamEvents): void {
  if (socket.destroyed || socket.readableEnded) {
    // The socket's events already fired while the response was being prepared.
    const events = accept(new SocketStream(socket.destroy()));
    process.nextTick(() => events.closed('the peer disconnected'));
    return;
  }
  socket.setTimeout(0);
  socket.setNoDelay(true);
  if (rest.length > 0) socket.unshift(rest);
  forwardEvents(socket, accept(new SocketStream(socket)));
}

/** Larger writes are not batched, because Node copies batched data. */
const batchedBytesMax = 16_384;

/** A byte stream over a TCP or TLS socket. */
export class SocketStream implements ByteStream {
  readonly remoteHost: string;
  readonly identity: Identity | undefined;
  readonly #socket: Socket;
  /**
   * Whether to batch the writes of one tick. With TLS, every write otherwise costs a record and a system
   * call.
   */
  readonly #isBatching: boolean;
  readonly #release = (): void => this.#socket.uncork();

  constructor(socket: Socket) {
    this.#socket = socket;
    this.remoteHost = socket.remoteAddress ?? '';
    this.identity = peerIdentity(socket);
    this.#isBatching = 'alpnProtocol' in socket;
  }

  write(bytes: Uint8Array): boolean {
    // Writes to a closing or broken stream are dropped, as on the wire. `closed` reports the failure.
    if (!this.#socket.writable) return true;
    if (this.#isBatching) this.#batch(bytes.length);
    // Node signals backpressure after any large write, even if the kernel accepted all of it.
    return this.#socket.write(bytes) || this.#socket.writableLength === 0;
  }

  #batch(length: number): void {
    const isCorked = this.#socket.writableCorked > 0;
    if (length > batchedBytesMax) {
      if (isCorked) this.#socket.uncork();
    } else if (!isCorked) {
      this.#socket.cork();
      process.nextTick(this.#release);
    }
  }

  get isWrittenOut(): boolean {
    return this.#socket.writableLength === 0;
  }

  end(): void {
    this.#socket.end();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  destroy(): void {
    breakSocket(this.#socket);
  }
}

/**
 * Closes a connection immediately, with a TCP reset if possible. The peer would see a plain close as a clean
 * `end`.
 */
export function breakSocket(socket: Socket): void {
  // TLS sockets and Unix sockets (which have no remote address) cannot be reset.
  const canReset = !('alpnProtocol' in socket) && socket.remoteAddress !== undefined;
  if (isShuttingDown(socket) || !canReset) socket.destroy();
  else socket.resetAndDestroy();
}

/**
 * Reports whether a shutdown is in progress. Node leaks a handle that is reset during a shutdown, and its thread can
 * then never exit.
 */
export function isShuttingDown(socket: Socket): boolean {
  return socket.writableEnded && !socket.writableFinished;
}

/** Identifies a TCP connection among those of one listener. */
export function endsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
