import type { ByteStream, StreamEvents } from '../platform/streams.ts';

/** One end of a tunnel: what arrives here leaves at the other end. */
interface End {
  write(bytes: Uint8Array): boolean;
  end(): void;
  pause(): void;
  resume(): void;
  destroy(): void;
}

/**
 * Bytes between two connections, both ways, each as fast as the slower takes them. The first end waits until the second is there;
 * when one breaks, so does the other.
 */
export class Tunnel {
  readonly #ends: [End | undefined, End | undefined] = [undefined, undefined];
  #isBroken = false;

  /** Takes the connection that is there first. */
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

  /** The same for ends that are no plain byte streams. */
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
        // What it has said to its end may still be on the way out.
        if (hasEnded) other()?.resume();
        else other()?.destroy();
      },
    };
  }
}
