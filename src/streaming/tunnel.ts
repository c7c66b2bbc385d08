import type { ByteStream, StreamEvents } from '../platform/streams.ts';

/** The writable side of one of the tunnel's connections. */
interface End {
  write(bytes: Uint8Array): boolean;
  end(): void;
  pause(): void;
  resume(): void;
  destroy(): void;
}

/**
 * Relays bytes between two connections in both directions, with backpressure. The first connection is paused
 * until the second is attached. If either is aborted, so is the other.
 */
export class Tunnel {
  readonly #ends: [End | undefined, End | undefined] = [undefined, undefined];
  #isBroken = false;

  /** Attaches the connection that is established first. */
  readonly first = (stream: ByteStream): StreamEvents => {
    stream.pause();
    return this.attach(0, stream);
  };

  readonly second = (stream: ByteStream): StreamEvents => {
    const events = this.attach(1, stream);
    if (this.#isBroken) stream.destroy();
    else this.#ends[0]?.resume();
    return events;
  };

  /** Attaches either side. Use it directly for an end that is not a ByteStream. */
  attach(side: 0 | 1, end: End): StreamEvents {
    const other = (): End | undefined => this.#ends[1 - side];
    this.#ends[side] = end;
    let hasEnded = false;
    return {
      data: (bytes) => {
        if (other()?.write(bytes) === false) end.pause();
      },
      drained: () => other()?.resume(),
      ended: () => {
        hasEnded = true;
        other()?.end();
      },
      closed: () => {
        this.#isBroken = true;
        // After an orderly close, the other side may still be flushing data, so do not destroy it.
        if (hasEnded) other()?.resume();
        else other()?.destroy();
      },
    };
  }
}
