import type { Agent } from 'node:http';
import { Duplex } from 'node:stream';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';

import { NetworkError } from '../../errors.ts';
import type { Address } from '../../network.ts';
import type { ByteStream, Dial } from '../../streams.ts';

/** Makes `agent` open its TLS connections through `dial`. `defaults` returns options that a request may override. */
export function dialTlsWith(agent: Agent, dial: Dial, defaults: () => object): void {
  agent.createConnection = (options, failed?: (error: Error | null, socket: Duplex) => void) => {
    try {
      const socket = new DialledSocket(dial, { host: options.host ?? '', port: Number(options.port) });
      return connectTls({ ...defaults(), ...options, socket } as ConnectionOptions);
    } catch (error) {
      // The agent also connects for queued requests, from event handlers in which an exception is fatal.
      failed?.(error as Error, undefined as never);
      return undefined;
    }
  };
}

/** Adapts a ByteStream to a Node Duplex, so that Node's TLS and HTTP can run over an existing tunnel. */
export class DialledSocket extends Duplex {
  readonly #stream: ByteStream;
  #written: (() => void) | undefined;
  #hasEnded = false;

  constructor(dial: Dial, target: Address) {
    super({ allowHalfOpen: true });
    this.#stream = dial(
      {
        data: (bytes) => {
          if (!this.push(bytes)) this.#stream.pause();
        },
        drained: () => this.#settle(),
        ended: () => {
          this.#hasEnded = true;
          this.push(null);
        },
        closed: (reason) => {
          this.#settle();
          // After a clean close, buffered data may still be unread, so do not destroy the socket.
          if (reason !== undefined || !this.#hasEnded)
            this.destroy(
              new NetworkError(
                'ECONNRESET',
                `connection through the tunnel failed: ${reason ?? 'it was closed'}`,
              ),
            );
        },
      },
      target,
    );
  }

  override _read(): void {
    this.#stream.resume();
  }

  override _write(bytes: Uint8Array, _encoding: string, written: () => void): void {
    if (this.#stream.write(bytes)) written();
    else this.#written = written;
  }

  override _final(ended: () => void): void {
    this.#stream.end();
    ended();
  }

  override _destroy(error: Error | null, destroyed: (error: Error | null) => void): void {
    this.#stream.destroy();
    destroyed(error);
  }

  #settle(): void {
    const written = this.#written;
    this.#written = undefined;
    written?.();
  }
}
