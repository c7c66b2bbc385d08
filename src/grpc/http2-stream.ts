import { assert } from '../base/assert.ts';
import { Fifo } from '../base/fifo.ts';
import type { ByteStream } from '../platform/streams.ts';
import { errorCode } from './frame.ts';
import type { FrameWriter } from './frame-writer.ts';
import type { HeaderBlock } from './header-block.ts';
import type { Message } from './message.ts';
import type { ResponseQueue, UnreadResponses } from './unread-responses.ts';

/** Receives the events of a stream. */
export interface StreamOwner {
  headers(block: HeaderBlock, endStream: boolean): void;
  data(bytes: Uint8Array, endStream: boolean): void;
  /** Called last if the stream ends early, because the peer reset it or the connection closed. */
  aborted(code: number, reason: string): void;
  /** Called when all queued data has been sent. */
  drained(): void;
  /** Called when this side of the stream has been sent completely, or has been reset by its owner. */
  finished?(): void;
}

/** What a stream and its owner use of their connection. Http2Connection documents the members. */
export interface StreamConnection {
  readonly transport: ByteStream;
  readonly writer: FrameWriter;
  readonly unread: UnreadResponses | undefined;
  heldMessages: number;
  reserve(bytes: number): boolean;
  scheduleStream(stream: Http2Stream): void;
  sendQueued(stream: Http2Stream): boolean;
  streamSent(stream: Http2Stream): void;
  resetStream(stream: Http2Stream, code: number): void;
  evict(stream: Http2Stream): void;
}

/** An item in a stream's send queue: pieces of DATA, or a header block. */
interface Queued {
  pieces: readonly Uint8Array[];
  readonly isHeaders: boolean;
  readonly endStream: boolean;
  /** Bytes not yet sent. */
  left: number;
  /** Whether the connection's UnreadResponses accounts for the pieces. */
  isHeld: boolean;
}

/** One HTTP/2 stream (RFC 9113 §5), with its flow-control windows and send queue. */
export class Http2Stream implements ResponseQueue {
  readonly id: number;
  readonly connection: StreamConnection;
  owner: StreamOwner | undefined;
  /** The send window (§6.9). It can be negative after the peer shrinks its initial window. */
  sendWindow: number;
  /** Bytes received and not yet returned to the peer with WINDOW_UPDATE. */
  receivedBytes = 0;
  /** The DATA bytes that the request's content-length still announces, if it has one. */
  contentBytesLeft: number | undefined;
  sentBytes = 0;
  remoteClosed = false;
  localClosed = false;
  /** Whether the stream is in the connection's send queue. */
  isScheduled = false;
  queuedBytes = 0;
  readonly #writer: FrameWriter;
  readonly #queue = new Fifo<Queued>();
  /** The send position within the first queued item. */
  #piece = 0;
  #offset = 0;

  constructor(connection: StreamConnection, id: number, sendWindow: number) {
    this.connection = connection;
    this.#writer = connection.writer;
    this.id = id;
    this.sendWindow = sendWindow;
  }

  get hasQueued(): boolean {
    return this.#queue.size > 0;
  }

  get progress(): number {
    return this.sendWindow > 0 ? this.#writer.sentBytes : this.sentBytes;
  }

  evict(): void {
    this.connection.evict(this);
  }

  get closed(): boolean {
    return this.localClosed && this.remoteClosed;
  }

  sendHeaders(block: Uint8Array, endStream: boolean): void {
    if (this.localClosed) return;
    if (endStream) this.localClosed = true;
    if (this.#queue.size === 0 && this.#writer.mayWrite) {
      this.#writer.writeHeaders(this.id, block, endStream);
      if (endStream) this.connection.streamSent(this);
    } else {
      this.#enqueue({ pieces: [block], isHeaders: true, endStream, left: 0, isHeld: false });
    }
  }

  /** Sends `prefix` and `message` as DATA. Returns false if some of it had to be queued. */
  sendData(prefix: Uint8Array, message: Message, endStream: boolean): boolean {
    if (this.localClosed) return true;
    if (endStream) this.localClosed = true;
    const length = prefix.length + message.length;
    if (this.#queue.size === 0 && this.#writer.mayWriteData(this, length)) {
      this.#writer.writeData(this, prefix, message, length, endStream);
      if (endStream) this.connection.streamSent(this);
      return true;
    }
    const body = 'pieces' in message ? message.pieces : [message];
    const pieces = prefix.length > 0 ? [prefix.slice(), ...body] : body;
    this.queuedBytes += length;
    const item: Queued = { pieces, isHeaders: false, endStream, left: length, isHeld: false };
    this.#enqueue(item);
    // Behind earlier DATA, nothing can be sent that could not be sent before.
    if (this.queuedBytes === length && this.connection.sendQueued(this)) return true;
    const { unread } = this.connection;
    if (unread !== undefined && item.left > 0) {
      item.pieces = unread.hold(this, pieces, length);
      item.isHeld = true;
      this.connection.heldMessages++;
    }
    return false;
  }

  /** Resets the stream. Its owner receives no events after `finished`. */
  reset(code: number): void {
    this.owner?.finished?.();
    this.connection.resetStream(this, code);
  }

  /** Asks the peer to stop sending, because the response is complete before the request (§8.1). */
  stopReceiving(): void {
    if (this.remoteClosed) return;
    if (this.#queue.size > 0) this.remoteClosedAfterSend = true;
    else this.connection.resetStream(this, errorCode.noError);
  }

  /** Whether to reset the stream with NO_ERROR once everything has been sent. */
  remoteClosedAfterSend = false;

  /** Sends as much of the queue as the windows allow. Returns false if data remains. */
  flushQueue(): boolean {
    const writer = this.#writer;
    while (this.#queue.size > 0 && writer.mayWrite) {
      const head = this.#queue.peek()!;
      if (head.isHeaders) {
        writer.writeHeaders(this.id, head.pieces[0]!, head.endStream);
        this.#queue.shift();
      } else if (!this.#sendHead(head)) {
        return false;
      }
    }
    return this.#queue.size === 0;
  }

  dropQueue(): void {
    for (const item of this.#queue) this.#release(item);
    this.#queue.clear();
    this.queuedBytes = 0;
    this.#piece = 0;
    this.#offset = 0;
  }

  /** Sends one DATA frame from the first queued item. Returns false if a window is exhausted. */
  #sendHead(head: Queued): boolean {
    const writer = this.#writer;
    const { left } = head;
    const allowed = writer.dataAllowance(this);
    const count = Math.min(left, allowed);
    if (count <= 0 && left > 0) return false;
    writer.expectData(left);
    const last = count === left;
    writer.writeDataHeader(this, count, last && head.endStream);
    this.queuedBytes -= count;
    head.left -= count;
    let rest = count;
    while (rest > 0) {
      const piece = head.pieces[this.#piece]!;
      const take = Math.min(rest, piece.length - this.#offset);
      writer.writeDataRange(piece, this.#offset, this.#offset + take);
      rest -= take;
      this.#offset += take;
      if (this.#offset === piece.length) {
        this.#piece++;
        this.#offset = 0;
      }
    }
    if (last) {
      this.#release(head);
      writer.queuedMessageSent();
      this.#queue.shift();
      this.#piece = 0;
      this.#offset = 0;
      assert(this.queuedBytes >= 0, 'sent more than was queued');
    }
    return true;
  }

  #release({ isHeld, pieces }: Queued): void {
    if (!isHeld) return;
    this.connection.heldMessages--;
    this.connection.unread?.release(this, pieces);
  }

  #enqueue(item: Queued): void {
    this.#queue.push(item);
    this.connection.scheduleStream(this);
  }
}
