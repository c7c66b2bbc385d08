import { concatBytes } from '../base/bytes.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Identity } from '../platform/network.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { UnreadReplies } from './unread-replies.ts';
import { windowIncrementBytes, YamuxStream } from './yamux-stream.ts';
import type { YamuxSession } from './yamux-stream.ts';

const headerBytes = 12;
const types = { data: 0, window: 1, ping: 2, goAway: 3 } as const;
const flags = { syn: 1, ack: 2, fin: 4, rst: 8 } as const;
/** The maximum number of concurrent streams per connection. */
const streamsMax = 1_000;
/**
 * The ping interval. A peer that sends nothing for a whole interval is considered dead. Firewalls keep idle
 * connections for longer than this.
 */
const heartbeatMillis = 15_000;

export interface YamuxEvents {
  /** Called when the peer opens a stream. */
  opened(stream: ByteStream): StreamEvents;
  /** Called exactly once, after all other events. */
  closed(reason: string): void;
}

/**
 * Multiplexes byte streams over one connection with per-stream flow control, according to the yamux
 * specification (https://github.com/hashicorp/yamux/blob/master/spec.md). Either side can open streams.
 */
export class Yamux implements StreamEvents, YamuxSession {
  readonly remoteHost: string;
  readonly identity: Identity | undefined;
  readonly #transport: ByteStream;
  readonly #clock: Clock;
  readonly #events: YamuxEvents;
  readonly #unread: UnreadReplies;
  readonly #streams = new Map<number, YamuxStream>();
  /** The streams that have data to send, in round-robin order. */
  readonly #sendQueue = new Set<YamuxStream>();
  readonly #header = new Uint8Array(headerBytes);
  #headerLength = 0;
  /** The remaining payload length of the current frame, and the stream that it belongs to. */
  #payloadLeft = 0;
  #payloadOf: YamuxStream | undefined;
  #payloadFlags = 0;
  #nextId: number;
  #isFull = false;
  #isClosed = false;
  #hasReceived = true;
  #heartbeat: Timer;

  constructor(transport: ByteStream, side: 'client' | 'server', clock: Clock, events: YamuxEvents) {
    this.remoteHost = transport.remoteHost;
    this.identity = transport.identity;
    this.#transport = transport;
    this.#clock = clock;
    this.#events = events;
    this.#unread = new UnreadReplies(transport);
    this.#nextId = side === 'client' ? 1 : 2;
    this.#heartbeat = clock.setTimer(heartbeatMillis, () => this.#checkHeartbeat());
  }

  /**
   * Opens a stream. Throws a NetworkError (ECONNRESET) if the connection is closed or has too many streams.
   */
  open(events: StreamEvents): ByteStream {
    if (this.#isClosed) throw new NetworkError('ECONNRESET', `the tunnel from ${this.remoteHost} is closed`);
    if (this.#streams.size >= streamsMax)
      throw new NetworkError(
        'ECONNRESET',
        `the tunnel from ${this.remoteHost} has ${streamsMax} streams already`,
      );
    const stream = new YamuxStream(this, this.#nextId);
    this.#nextId += 2;
    stream.events = events;
    this.#streams.set(stream.id, stream);
    this.#write(types.window, flags.syn, stream.id, windowIncrementBytes);
    return stream;
  }

  /** Closes the connection, which aborts all its streams. Idempotent. */
  close(): void {
    if (this.#isClosed) return;
    this.#write(types.goAway, 0, 0, 0);
    this.#transport.end();
  }

  // Receiving.

  data(bytes: Uint8Array): void {
    this.#hasReceived = true;
    for (let at = 0; at < bytes.length && !this.#isClosed;) {
      if (this.#payloadLeft > 0) {
        const part = bytes.subarray(at, at + this.#payloadLeft);
        at += part.length;
        this.#payloadLeft -= part.length;
        if (this.#payloadOf?.received(part) === false) return this.#transport.destroy();
        if (this.#payloadLeft === 0) this.#handleFlags(this.#payloadOf, this.#payloadFlags);
        continue;
      }
      const part = bytes.subarray(at, at + headerBytes - this.#headerLength);
      this.#header.set(part, this.#headerLength);
      this.#headerLength += part.length;
      at += part.length;
      if (this.#headerLength < headerBytes) return;
      this.#headerLength = 0;
      if (!this.#handleHeader()) return this.#transport.destroy();
    }
  }

  drained(): void {
    this.#isFull = false;
    this.#unread.drained();
    this.#send();
  }

  ended(): void {
    this.#transport.end();
  }

  closed(error = 'connection closed by the peer'): void {
    this.#isClosed = true;
    this.#heartbeat.cancel();
    for (const stream of this.#streams.values()) stream.broken(error);
    this.#events.closed(error);
  }

  /** Handles a frame header. Returns false on a protocol error. */
  #handleHeader(): boolean {
    const view = new DataView(this.#header.buffer);
    const [version, type] = this.#header;
    const [flag, id, length] = [view.getUint16(2), view.getUint32(4), view.getUint32(8)];
    if (version !== 0) return false;
    if (type === types.ping) {
      if ((flag & flags.syn) !== 0) this.#reply(types.ping, flags.ack, 0, length);
      return true;
    }
    if (type === types.goAway) {
      this.#transport.end();
      return true;
    }
    if (type !== types.data && type !== types.window) return false;
    if ((flag & flags.syn) !== 0 && !this.#accept(id)) return false;
    const stream = this.#streams.get(id);
    if (type === types.window) {
      if (length > 0) stream?.credited(length);
    } else if (length > 0) {
      // Data may still arrive for a stream that was removed. It is read and discarded.
      this.#payloadLeft = length;
      this.#payloadOf = stream;
      this.#payloadFlags = flag;
      return true;
    }
    this.#handleFlags(stream, flag);
    return true;
  }

  #accept(id: number): boolean {
    if (id === 0 || id % 2 === this.#nextId % 2 || this.#streams.has(id)) return false;
    if (this.#streams.size >= streamsMax) {
      this.#reply(types.window, flags.rst, id, 0);
      return true;
    }
    const stream = new YamuxStream(this, id);
    this.#streams.set(id, stream);
    this.#reply(types.window, flags.ack, id, windowIncrementBytes);
    stream.events = this.#events.opened(stream);
    return true;
  }

  #handleFlags(stream: YamuxStream | undefined, flag: number): void {
    if ((flag & flags.rst) !== 0) stream?.broken('stream reset by the peer');
    else if ((flag & flags.fin) !== 0) stream?.remoteEnded();
  }

  // Sending.

  wake(stream: YamuxStream): void {
    this.#sendQueue.add(stream);
    this.#send();
  }

  credit({ id }: YamuxStream, bytes: number): void {
    this.#write(types.window, 0, id, bytes);
  }

  forget(stream: YamuxStream, isBroken: boolean): void {
    this.#streams.delete(stream.id);
    this.#sendQueue.delete(stream);
    if (isBroken) this.#write(types.window, flags.rst, stream.id, 0);
  }

  /** Sends one frame per stream in round-robin order, until the connection's buffer is full. */
  #send(): void {
    for (const stream of this.#sendQueue) {
      if (this.#isFull || this.#isClosed) return;
      this.#sendQueue.delete(stream);
      const frame = stream.next();
      if (frame === undefined) continue;
      this.#write(types.data, frame.isLast ? flags.fin : 0, stream.id, frame.payload.length, frame.payload);
      this.#sendQueue.add(stream);
      stream.settled();
    }
  }

  #reply(type: number, flag: number, id: number, length: number): void {
    this.#write(type, flag, id, length);
    this.#unread.written(!this.#isFull);
  }

  #write(type: number, flag: number, id: number, length: number, payload?: Uint8Array): void {
    if (this.#isClosed) return;
    const head = new Uint8Array(headerBytes);
    const view = new DataView(head.buffer);
    head[1] = type;
    view.setUint16(2, flag);
    view.setUint32(4, id);
    view.setUint32(8, length);
    if (!this.#transport.write(payload === undefined ? head : concatBytes([head, payload])))
      this.#isFull = true;
  }

  #checkHeartbeat(): void {
    if (!this.#hasReceived) return this.#transport.destroy();
    this.#hasReceived = false;
    this.#write(types.ping, flags.syn, 0, 0);
    this.#heartbeat = this.#clock.setTimer(heartbeatMillis, () => this.#checkHeartbeat());
  }
}
