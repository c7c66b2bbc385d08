import type { Address, Identity, Listener, TlsMaterial } from './network.ts';

/** Byte streams with TCP's guarantee: data arrives in order, or the stream breaks. */
export interface Streams {
  listen(address: Address, accept: (stream: ByteStream) => StreamEvents): Promise<Listener>;
  /** Opens a stream. Rejects with a NetworkError such as ECONNREFUSED or ETIMEDOUT. */
  connect(address: Address, events: StreamEvents, options?: StreamConnectOptions): Promise<ByteStream>;
}

/**
 * Opens a stream over an existing connection, such as a tunnel, to the address of a request. Throws a
 * NetworkError if that connection is closed.
 */
export type Dial = (events: StreamEvents, target: Address) => ByteStream;

export interface StreamConnectOptions {
  /** The connect timeout. Defaults to 5 seconds. */
  readonly timeoutMillis?: number;
  /** `mutual` uses TLS with this host's certificate and CA. Defaults to `none`. */
  readonly tls?: 'mutual' | 'none' | TlsMaterial;
  /**
   * The protocol to offer through ALPN, such as `h2`. If the server does not select it, connecting fails with
   * EOTHER.
   */
  readonly protocol?: string;
}

export interface ByteStream {
  readonly remoteHost: string;
  /** The verified subject of the peer's certificate. */
  readonly identity?: Identity | undefined;
  /** Queues bytes, which must not be modified afterwards. If it returns false, wait for `drained`. */
  write(bytes: Uint8Array): boolean;
  /**
   * Whether the stream has finished with all written arrays, so that the writer may reuse them. Always false
   * for streams that pass bytes by reference.
   */
  readonly isWrittenOut: boolean;
  /** Half-closes the stream, ending writes from this side. */
  end(): void;
  /** Pauses `data` events until `resume`, so that a slow reader slows the sender. */
  pause(): void;
  resume(): void;
  /** Closes the stream immediately. Idempotent. */
  destroy(): void;
}

export interface StreamEvents {
  /** Receives the next bytes. The receiver owns them, and they are not modified afterwards. */
  data(bytes: Uint8Array): void;
  drained(): void;
  /** Called when the peer has finished sending. */
  ended(): void;
  /** Called exactly once, after all other events. */
  closed(error?: string): void;
}

export const ignoredEvents: StreamEvents = { data() {}, drained() {}, ended() {}, closed() {} };
