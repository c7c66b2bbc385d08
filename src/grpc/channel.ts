import { defineLimit } from '../base/limits.ts';
import { NetworkError } from '../platform/errors.ts';
import { isUnixSocket } from '../platform/network.ts';
import type { Address, TlsMaterial } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { ClientCall, type ClientCallEvents } from './client-call.ts';
import { errorCode } from './frame.ts';
import { encodeHeaders } from './hpack-encoder.ts';
import { Http2Connection } from './http2-connection.ts';
import { Keepalive } from './keepalive.ts';
import type { Message } from './message.ts';
import { GrpcError, grpcCode, type GrpcStatus } from './status.ts';

export interface GrpcChannelOptions {
  /** `mutual` uses TLS with this host's certificate and CA. Defaults to `none`. */
  readonly tls?: 'mutual' | 'none' | TlsMaterial;
  readonly connectTimeoutMillis?: number;
  /**
   * The idle time before the server is pinged, and the timeout for its response. By default there are no
   * pings.
   */
  readonly keepalive?: { readonly intervalMillis: number; readonly timeoutMillis: number };
  /** Maximum size of a received message. Defaults to 2^31 - 1, because etcd's client has no limit either. */
  readonly messageBytesMax?: number;
}

export interface CallOptions {
  /** Request metadata. Names must be lower case, and values printable ASCII. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** The deadline, which is sent to the server and also enforced locally with DEADLINE_EXCEEDED. */
  readonly timeoutMillis?: number;
  readonly signal?: AbortSignal;
}

/**
 * Maximum number of calls waiting for a connection or a stream. Further calls fail with RESOURCE_EXHAUSTED.
 */
const waitingCallsMax = defineLimit('grpc.waiting-calls', 10_000, [8, 32]);
const messageBytesMaxDefault = 2 ** 31 - 1;

/**
 * A client's connection to one server. It connects on the first call, and reconnects on the next call after a
 * failure. It never retries a call; `GrpcError.sent` indicates whether a retry is safe.
 */
export class GrpcChannel {
  /** Called when a connection is lost, or the server stops accepting calls on it. */
  onDisconnected: (() => void) | undefined;
  readonly #platform: Platform;
  readonly #address: Address;
  readonly #options: GrpcChannelOptions;
  readonly #authority: string;
  readonly #headers = new Map<string, Uint8Array>();
  #connection: Http2Connection | undefined;
  #connecting = false;
  #closed = false;
  #waiting: ClientCall[] = [];

  constructor(platform: Platform, address: Address, options: GrpcChannelOptions = {}) {
    this.#platform = platform;
    this.#address = address;
    this.#options = options;
    const { host, port } = address;
    // A Unix socket has no host name, so use a placeholder.
    if (isUnixSocket(address)) this.#authority = 'localhost';
    else this.#authority = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
  }

  get isConnected(): boolean {
    return this.#connection !== undefined;
  }

  /** Makes a unary call. Rejects with a GrpcError. */
  unary(path: string, message: Message, options: CallOptions = {}): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      let reply: Uint8Array | undefined;
      const call = this.#start(path, options, {
        message: (bytes) => {
          reply = bytes;
        },
        ended: (status, sent) => {
          if (status.code !== grpcCode.ok) reject(new GrpcError(status.code, status.message, sent));
          else if (reply === undefined)
            reject(new GrpcError(grpcCode.internal, 'the server sent no reply', sent));
          else resolve(reply);
        },
        drained: () => {},
      });
      call.sendOnly(message);
    });
  }

  /** Starts a bidirectional stream. `events.ended` is called exactly once, last, and never synchronously. */
  stream(path: string, events: ClientCallEvents, options: CallOptions = {}): ClientCall {
    return this.#start(path, options, events);
  }

  /** Closes the connection. Open calls end with CANCELLED. */
  close(): void {
    this.#closed = true;
    this.#failWaiting({ code: grpcCode.cancelled, message: 'the channel is closed' });
    this.#connection?.fail(errorCode.noError, 'the channel is closed');
    this.#connection = undefined;
  }

  #start(path: string, options: CallOptions, events: ClientCallEvents): ClientCall {
    const call = new ClientCall(
      this.#platform.clock,
      this.#headerBlock(path, options),
      events,
      this.#options.messageBytesMax ?? messageBytesMaxDefault,
    );
    if (this.#closed) call.endSoon({ code: grpcCode.cancelled, message: 'the channel is closed' });
    else if (this.#waiting.length >= waitingCallsMax.value) {
      call.endSoon({
        code: grpcCode.resourceExhausted,
        message: `more than ${waitingCallsMax.value} calls are waiting`,
      });
    } else {
      call.watch(options.timeoutMillis, options.signal);
      this.#waiting.push(call);
      this.#dispatch();
    }
    return call;
  }

  #headerBlock(path: string, options: CallOptions): Uint8Array {
    const plain = options.metadata === undefined && options.timeoutMillis === undefined;
    const known = plain ? this.#headers.get(path) : undefined;
    if (known !== undefined) return known;
    const scheme = (this.#options.tls ?? 'none') === 'none' ? 'http' : 'https';
    const fields = [':method', 'POST', ':scheme', scheme, ':path', path, ':authority', this.#authority];
    fields.push('te', 'trailers', 'content-type', 'application/grpc', 'user-agent', 'drydock');
    if (options.timeoutMillis !== undefined)
      fields.push('grpc-timeout', formatTimeout(options.timeoutMillis));
    for (const [name, value] of Object.entries(options.metadata ?? {})) fields.push(name, value);
    const block = encodeHeaders(fields);
    // The cache is small, because the paths are a service's methods.
    if (plain) this.#headers.set(path, block);
    return block;
  }

  /** Opens streams for waiting calls, up to the server's limit. */
  #dispatch(): void {
    const connection = this.#connection;
    if (connection === undefined) {
      void this.#connect();
      return;
    }
    let started = 0;
    while (started < this.#waiting.length && connection.streams.size < connection.peerStreamsMax) {
      const call = this.#waiting[started++]!;
      if (call.isOver) continue;
      const stream = connection.open(call);
      if (stream === undefined) {
        this.#abandon(connection);
        started--;
        break;
      }
      call.begin(stream);
    }
    if (started > 0) this.#waiting.splice(0, started);
    if (this.#connection === undefined && this.#waiting.length > 0) void this.#connect();
  }

  /** Stops using the connection for new calls. Calls in progress may finish. */
  #abandon(connection: Http2Connection): void {
    if (this.#connection === connection) this.#connection = undefined;
    this.onDisconnected?.();
  }

  async #connect(): Promise<void> {
    if (this.#connecting || this.#closed) return;
    this.#connecting = true;
    const { connectTimeoutMillis, tls = 'none' } = this.#options;
    const relay = new Relay();
    try {
      const transport = await this.#platform.network.streams.connect(this.#address, relay, {
        tls,
        ...(tls !== 'none' && { protocol: 'h2' }),
        ...(connectTimeoutMillis !== undefined && { timeoutMillis: connectTimeoutMillis }),
      });
      this.#connecting = false;
      if (this.#closed) {
        transport.destroy();
        return;
      }
      const connection = this.#newConnection(transport);
      this.#connection = connection;
      relay.open(connection);
      connection.begin();
      this.#dispatch();
    } catch (error) {
      this.#connecting = false;
      if (!(error instanceof NetworkError)) throw error;
      this.#failWaiting({
        code: grpcCode.unavailable,
        message: `connection error: desc = ${JSON.stringify(error.message)}`,
      });
    }
  }

  #newConnection(transport: ByteStream): Http2Connection {
    const { clock } = this.#platform;
    const connection: Http2Connection = new Http2Connection('client', transport, clock, {
      opened: () => undefined,
      settingsReceived: () => this.#dispatch(),
      streamClosed: () => {
        if (this.#waiting.length > 0 && this.#connection === connection) this.#dispatch();
      },
      goingAway: (lastStreamId, code, debug) => {
        this.#abandon(connection);
        connection.refuseAbove(
          lastStreamId,
          `the server went away (${code}${debug === '' ? '' : `: ${debug}`})`,
        );
        if (connection.streams.size === 0) connection.fail(errorCode.noError, 'the server went away');
        if (this.#waiting.length > 0) this.#dispatch();
      },
      closed: () => {
        keepalive?.stop();
        this.#abandon(connection);
        if (this.#waiting.length > 0) this.#dispatch();
      },
    });
    const options = this.#options.keepalive;
    const keepalive =
      options === undefined
        ? undefined
        : new Keepalive(connection, clock, options.intervalMillis, options.timeoutMillis, false);
    return connection;
  }

  #failWaiting(status: GrpcStatus): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const call of waiting) call.endSoon(status);
  }
}

/** Buffers a stream's events until their target is known. */
class Relay implements StreamEvents {
  #target: StreamEvents | undefined;
  readonly #early: ((target: StreamEvents) => void)[] = [];

  open(target: StreamEvents): void {
    this.#target = target;
    for (const event of this.#early) event(target);
  }

  data(bytes: Uint8Array): void {
    this.#pass((target) => target.data(bytes));
  }

  drained(): void {
    this.#pass((target) => target.drained());
  }

  ended(): void {
    this.#pass((target) => target.ended());
  }

  closed(error?: string): void {
    this.#pass((target) => target.closed(error));
  }

  #pass(event: (target: StreamEvents) => void): void {
    if (this.#target === undefined) this.#early.push(event);
    else event(this.#target);
  }
}

/**
 * Formats a `grpc-timeout`, which has at most eight digits and a unit. Rounds up, so that the server does not
 * time out before the client.
 */
function formatTimeout(millis: number): string {
  const whole = Math.max(0, Math.ceil(millis));
  if (whole < 1e8) return `${whole}m`;
  const seconds = Math.ceil(whole / 1000);
  return seconds < 1e8 ? `${seconds}S` : '99999999H';
}
