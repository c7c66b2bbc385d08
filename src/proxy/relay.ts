import { defineLimit } from '../base/limits.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';

/** The number of bytes that a client may send before an endpoint is connected. More closes the connection. */
const earlyBytesMax = defineLimit('proxy.early-bytes', 1024 * 1024, [1024, 8192]);

/**
 * Relays one client connection to the first endpoint that accepts it. Half-closes are forwarded in each
 * direction, and a slow reader on one side pauses the sender on the other.
 */
export class Relay {
  readonly #platform: Platform;
  readonly #client: ByteStream;
  #upstream: ByteStream | undefined;
  #early: Uint8Array[] = [];
  #earlyBytes = 0;
  #clientEnded = false;
  #closed = false;

  /** The handlers for the client's stream. */
  readonly clientEvents: StreamEvents = {
    data: (bytes) => this.#fromClient(bytes),
    drained: () => this.#upstream?.resume(),
    ended: () => {
      this.#clientEnded = true;
      this.#upstream?.end();
    },
    closed: (error) => {
      this.#closed = true;
      // After an orderly close, data still queued for the endpoint must be sent.
      if (error !== undefined || !this.#clientEnded) this.#upstream?.destroy();
    },
  };

  constructor(platform: Platform, client: ByteStream) {
    this.#platform = platform;
    this.#client = client;
  }

  /**
   * Tries the endpoints in order and returns the one that accepted the connection. `attempted` is called after
   * each attempt, with its error if it failed, and before any byte is relayed.
   */
  async connect<Endpoint extends { readonly ip: string; readonly port: number }>(
    endpoints: Iterable<Endpoint>,
    connectTimeoutMillis: number,
    attempted: (error?: NetworkError) => void = () => {},
  ): Promise<Endpoint | undefined> {
    this.#client.pause();
    for (const endpoint of endpoints) {
      if (this.#closed) return undefined;
      try {
        const upstream = await this.#platform.network.streams.connect(
          { host: endpoint.ip, port: endpoint.port },
          this.#upstreamEvents(),
          { timeoutMillis: connectTimeoutMillis },
        );
        attempted();
        this.#start(upstream);
        return endpoint;
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        attempted(error);
        this.#platform.logger.debug('failed to connect to endpoint, trying the next one', {
          endpoint: `${endpoint.ip}:${endpoint.port}`,
          code: error.code,
        });
      }
    }
    this.#client.destroy();
    return undefined;
  }

  destroy(): void {
    this.#client.destroy();
    this.#upstream?.destroy();
  }

  #start(upstream: ByteStream): void {
    if (this.#closed) return upstream.destroy();
    this.#upstream = upstream;
    for (const bytes of this.#early) upstream.write(bytes);
    this.#early = [];
    if (this.#clientEnded) upstream.end();
    this.#client.resume();
  }

  #fromClient(bytes: Uint8Array): void {
    if (this.#upstream !== undefined) {
      if (!this.#upstream.write(bytes)) this.#client.pause();
      return;
    }
    // These bytes were already in flight when the client was paused.
    this.#earlyBytes += bytes.length;
    if (this.#earlyBytes > earlyBytesMax.value) this.#client.destroy();
    else this.#early.push(bytes);
  }

  /** Returns the handlers for one connection attempt. Those of a failed attempt are never called. */
  #upstreamEvents(): StreamEvents {
    return {
      data: (bytes) => {
        if (!this.#client.write(bytes)) this.#upstream?.pause();
      },
      drained: () => this.#client.resume(),
      ended: () => this.#client.end(),
      closed: (error) => {
        // `ended` has forwarded an orderly close, and data still queued for the client must be sent.
        if (error === undefined) this.#client.end();
        else this.#client.destroy();
      },
    };
  }
}
