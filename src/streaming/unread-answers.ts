import type { ByteStream } from '../platform/streams.ts';

/** kubectl pings every five seconds: it may be stuck for half a day. */
const unreadAnswersMax = 10_000;

/**
 * Pings and new streams are answered at once, also when the connection is full: not to read them would hold up what comes behind.
 * So one who asks on and on, and never reads, loses the connection.
 */
export class UnreadAnswers {
  readonly #stream: ByteStream;
  #count = 0;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  /** `hasRoom`: what writing the answer returned. */
  written(hasRoom: boolean): void {
    if (!hasRoom && ++this.#count > unreadAnswersMax) this.#stream.destroy();
  }

  drained(): void {
    this.#count = 0;
  }
}
