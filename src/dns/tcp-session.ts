import type { Clock, Timer } from '../platform/clock.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { FrameReader, framed } from './frames.ts';

/** A connection is closed after this long without a response (RFC 7766 §6.2.3). */
const idleMillisMax = 10_000;

/** Serves one TCP connection. Queries are handled one at a time, and reading pauses in the meantime. */
export class TcpSession implements StreamEvents {
  readonly #clock: Clock;
  readonly #stream: ByteStream;
  readonly #resolve: (query: Uint8Array) => Promise<Uint8Array | undefined>;
  readonly #reader = new FrameReader();
  /** Unhandled queries from the last read. */
  readonly #queries: Uint8Array[] = [];
  #idle: Timer | undefined;
  #state: 'reading' | 'answering' | 'writing' | 'closed' = 'reading';
  #hasEnded = false;

  /** `resolve` returns undefined for an invalid query, which closes the connection. */
  constructor(
    clock: Clock,
    stream: ByteStream,
    response: (query: Uint8Array) => Promise<Uint8Array | undefined>,
  ) {
    this.#clock = clock;
    this.#stream = stream;
    this.#resolve = response;
    this.#resetIdleTimer();
  }

  data(bytes: Uint8Array): void {
    for (const query of this.#reader.push(bytes)) this.#queries.push(query);
    if (this.#state === 'reading') this.#next();
  }

  drained(): void {
    if (this.#state === 'writing') this.#next();
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#state === 'reading') this.#next();
  }

  closed(): void {
    this.#state = 'closed';
    this.#idle?.cancel();
  }

  #next(): void {
    const query = this.#queries.shift();
    if (query === undefined) {
      this.#state = 'reading';
      if (this.#hasEnded) this.#stream.end();
      else this.#stream.resume();
      return;
    }
    this.#state = 'answering';
    this.#stream.pause();
    void this.#resolve(query).then((response) => this.#send(response));
  }

  #send(response: Uint8Array | undefined): void {
    if (this.#state === 'closed') return;
    if (response === undefined) return this.#stream.destroy();
    this.#resetIdleTimer();
    this.#state = 'writing';
    if (this.#stream.write(framed(response))) this.#next();
  }

  #resetIdleTimer(): void {
    this.#idle?.cancel();
    this.#idle = this.#clock.setTimer(idleMillisMax, () => this.#stream.destroy());
  }
}
