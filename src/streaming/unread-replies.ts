import type { ByteStream } from '../platform/streams.ts';

/** kubectl pings every five seconds, so this tolerates a stall of about half a day. */
const unreadRepliesMax = 10_000;

/**
 * Bounds the control replies that a peer has not read. Pings and new streams are acknowledged even when the
 * write buffer is full, because pausing would block the data behind them. A peer that keeps sending them and
 * never reads is disconnected.
 */
export class UnreadReplies {
  readonly #stream: ByteStream;
  #count = 0;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  /** Records a reply. `hasRoom` is the result of writing it. */
  written(hasRoom: boolean): void {
    if (!hasRoom && ++this.#count > unreadRepliesMax) this.#stream.destroy();
  }

  drained(): void {
    this.#count = 0;
  }
}
