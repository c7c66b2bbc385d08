import { Duplex } from 'node:stream';

import { NetworkError } from '../../errors.ts';
import type { ByteStream, Dial } from '../../streams.ts';

/** Adapts a ByteStream to a Node Duplex, so that Node's TLS and HTTP can run over an existing tunnel. */
export class DialledSocket extends Duplex {
  readonly #stream: ByteStream;
  #written: (() => void) | undefined;
  #hasEnded = false;

  constructor(dial: Dial) {
    super({ allowHalfOpen: true });
    this.#stream = dial({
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
          this.destroy(new NetworkError('ECONNRESET', `the tunnel broke: ${reason ?? 'it was closed'}`));
      },
    });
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
