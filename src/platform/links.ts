import type { Address, Identity, Listener } from './network.ts';

/**
 * Message links, which deliver whole messages in order or else break. They carry Raft messages between
 * members, and etcd calls between an API server and its store. A real host uses WebSocket frames or a
 * MessagePort, so a message must be plain data: null, booleans, numbers, bigints, strings, Uint8Array, arrays
 * and plain objects. A message must not be modified after it is sent or received.
 */
export interface Links {
  /** Listens for links. `accept` is called for each new link and returns its event handlers. */
  listen(address: Address, accept: (link: Link) => LinkEvents): Promise<Listener>;
  /** Opens a link and resolves once the peer accepts it. Rejects with a NetworkError. */
  connect(address: Address, events: LinkEvents): Promise<Link>;
}

export interface Link {
  /** The peer's identity. */
  readonly identity?: Identity;
  /** Queues a message, which may still be lost if the link breaks. Has no effect after the link is closed. */
  send(message: unknown): void;
  /**
   * Returns the size, possibly estimated, of the messages that are still queued. Callers use it for
   * backpressure.
   */
  bufferedBytes(): number;
  /**
   * Stops reading until `resume`, so that the peer's queue fills. Messages that were already read still arrive.
   * Only a link over a socket has these methods.
   */
  pause?(): void;
  resume?(): void;
  /** Closes the link immediately. `closed` is still called. Idempotent. */
  close(): void;
}

export interface LinkEvents {
  message(message: unknown): void;
  /** Receives traffic measurements, if the platform provides them. */
  readonly meter?: LinkMetrics;
  /** Called exactly once, after the last message. */
  closed(reason: string): void;
}

export interface LinkMetrics {
  /** Records the size of a sent message. */
  sent(bytes: number): void;
  received(bytes: number): void;
  /** Records the round-trip time of a ping. */
  roundTrip?(millis: number): void;
}
