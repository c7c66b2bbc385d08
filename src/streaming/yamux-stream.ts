import { concatBytes, emptyBytes } from '../base/bytes.ts';
import type { Identity } from '../platform/network.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';

/** The initial window of a stream, as the yamux specification defines it. */
const initialWindowBytes = 262_144;
/** The receive window. It allows 10 MB/s at a round-trip time of 100 ms. */
const windowBytes = 1_048_576;
/** The window increment that is sent when a stream opens. */
export const windowIncrementBytes: number = windowBytes - initialWindowBytes;
/** Frames are limited so that one stream does not delay the others. */
const frameBytesMax = 32_768;

/** The session operations that a stream needs. */
export interface YamuxSession {
  readonly remoteHost: string;
  readonly identity: Identity | undefined;
  /** Schedules a stream that has data to send. */
  wake(stream: YamuxStream): void;
  /** Sends a window update that lets the peer send `bytes` more. */
  credit(stream: YamuxStream, bytes: number): void;
  /** Removes a closed stream. If `isBroken`, it also sends the peer a reset. */
  forget(stream: YamuxStream, isBroken: boolean): void;
}

/** The payload of a stream's next frame, and whether it carries FIN. */
export interface YamuxData {
  readonly payload: Uint8Array;
  readonly isLast: boolean;
}

/** One multiplexed byte stream of a yamux session. */
export class YamuxStream implements ByteStream {
  readonly id: number;
  readonly isWrittenOut = false;
  /** The stream's handlers, which are set right after it is opened or accepted. */
  events: StreamEvents | undefined;
  readonly #session: YamuxSession;
  #sendWindow = initialWindowBytes;
  readonly #queue: Uint8Array[] = [];
  #isWriterWaiting = false;
  #isEnding = false;
  #isFinSent = false;
  /** Received data that has not been delivered yet. It never exceeds the window. */
  #undelivered: Uint8Array[] = [];
  #unreadBytes = 0;
  #readBytes = 0;
  #isPaused = false;
  #isRemoteEnded = false;
  #isEndDelivered = false;
  #isClosed = false;

  constructor(session: YamuxSession, id: number) {
    this.#session = session;
    this.id = id;
  }

  get remoteHost(): string {
    return this.#session.remoteHost;
  }

  get identity(): Identity | undefined {
    return this.#session.identity;
  }

  write(bytes: Uint8Array): boolean {
    if (this.#isClosed || this.#isEnding || bytes.length === 0) return true;
    this.#queue.push(bytes);
    this.#session.wake(this);
    this.#isWriterWaiting = this.#queue.length > 0;
    return !this.#isWriterWaiting;
  }

  end(): void {
    if (this.#isClosed || this.#isEnding) return;
    this.#isEnding = true;
    this.#session.wake(this);
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#undelivered.length > 0 || this.#isRemoteEnded) queueMicrotask(() => this.#deliver());
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.#session.forget(this, true);
    this.#isClosed = true;
    queueMicrotask(() => this.events?.closed());
  }

  // The following methods are called by the session.

  /** Returns the next frame, or undefined if there is nothing to send or the window is exhausted. */
  next(): YamuxData | undefined {
    const payload = this.#take(Math.min(this.#sendWindow, frameBytesMax));
    const isLast = this.#isEnding && this.#queue.length === 0 && !this.#isFinSent;
    if (payload.length === 0 && !isLast) return undefined;
    this.#sendWindow -= payload.length;
    if (isLast) {
      this.#isFinSent = true;
      queueMicrotask(() => this.#closeIfDone());
    }
    return { payload, isLast };
  }

  /** Called after a frame is sent. Notifies a waiting writer if the queue is now empty. */
  settled(): void {
    if (!this.#isWriterWaiting || this.#queue.length > 0) return;
    this.#isWriterWaiting = false;
    this.events?.drained();
  }

  credited(bytes: number): void {
    this.#sendWindow += bytes;
    if (this.#queue.length > 0) this.#session.wake(this);
  }

  /** Handles received data. Returns false if the peer exceeded the window. */
  received(bytes: Uint8Array): boolean {
    if (this.#isClosed) return true;
    this.#unreadBytes += bytes.length;
    if (this.#unreadBytes > windowBytes) return false;
    this.#undelivered.push(bytes);
    this.#deliver();
    return true;
  }

  remoteEnded(): void {
    this.#isRemoteEnded = true;
    this.#deliver();
  }

  /** Handles a reset by the peer or the loss of the connection. */
  broken(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#session.forget(this, false);
    this.events?.closed(reason);
  }

  #take(bytesMax: number): Uint8Array {
    const parts: Uint8Array[] = [];
    let remaining = bytesMax;
    while (remaining > 0 && this.#queue.length > 0) {
      const first = this.#queue[0]!;
      parts.push(first.subarray(0, remaining));
      if (first.length > remaining) this.#queue[0] = first.subarray(remaining);
      else this.#queue.shift();
      remaining -= Math.min(remaining, first.length);
    }
    return parts.length === 0 ? emptyBytes : parts.length === 1 ? parts[0]! : concatBytes(parts);
  }

  #deliver(): void {
    while (!this.#isPaused && !this.#isClosed && this.#undelivered.length > 0) {
      const bytes = this.#undelivered.shift()!;
      this.#readBytes += bytes.length;
      this.events?.data(bytes);
    }
    if (this.#readBytes >= windowBytes / 2 && !this.#isRemoteEnded && !this.#isClosed) {
      const bytes = this.#readBytes;
      this.#unreadBytes -= bytes;
      this.#readBytes = 0;
      this.#session.credit(this, bytes);
    }
    if (!this.#isRemoteEnded || this.#isEndDelivered || this.#isClosed || this.#undelivered.length > 0)
      return;
    this.#isEndDelivered = true;
    this.events?.ended();
    this.#closeIfDone();
  }

  #closeIfDone(): void {
    if (this.#isClosed || !this.#isFinSent || !this.#isEndDelivered) return;
    this.#isClosed = true;
    this.#session.forget(this, false);
    this.events?.closed();
  }
}
