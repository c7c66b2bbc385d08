import { concatBytes, emptyBytes } from '../base/bytes.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { HeaderReader, HeaderWriter } from './spdy-headers.ts';
import type { SpdyHeaders } from './spdy-headers.ts';
import { UnreadReplies } from './unread-replies.ts';
import { UnreadBytes } from './unread-bytes.ts';

const version = 3;
const types = { synStream: 1, synReply: 2, rstStream: 3, ping: 6, goAway: 7 } as const;
const finFlag = 1;
const cancelStatus = 5;
/** The protocol allows frames of 16 MiB, but Kubernetes peers never send any that large. */
const frameBytesMax = 4 * 1024 * 1024;
const streamsMax = 1_000;

export interface SpdyStreamEvents {
  data(bytes: Uint8Array): void;
  /** Called when the peer half-closes the stream. */
  ended(): void;
  /**
   * Called when the stream is reset or the connection is lost. Not called after both sides have closed it.
   */
  broken(): void;
}

export interface SpdyConnectionEvents {
  /** Called when the peer opens a stream. */
  opened(stream: SpdyStream): SpdyStreamEvents;
  drained(): void;
  /** Called exactly once, after all other events. */
  closed(): void;
}

/** One multiplexed stream of a SPDY connection. */
export class SpdyStream {
  readonly headers: SpdyHeaders;
  readonly id: number;
  readonly #connection: SpdyConnection;

  constructor(connection: SpdyConnection, id: number, headers: SpdyHeaders) {
    this.#connection = connection;
    this.id = id;
    this.headers = headers;
  }

  /** Writes data. Returns false if the caller should wait for the connection's `drained`. */
  write(bytes: Uint8Array): boolean {
    return this.#connection.writeData(this.id, bytes, false);
  }

  /** Half-closes the stream. Idempotent. */
  end(): void {
    this.#connection.writeData(this.id, emptyBytes, true);
  }

  /** Aborts the stream. Idempotent. */
  reset(): void {
    this.#connection.reset(this.id);
  }
}

interface StreamState {
  readonly events: SpdyStreamEvents;
  isLocalEnded: boolean;
  isRemoteEnded: boolean;
}

/**
 * A SPDY/3.1 connection as Kubernetes uses it. There are no flow-control windows, so a slow reader slows the
 * whole connection.
 */
export class SpdyConnection implements StreamEvents {
  readonly #stream: ByteStream;
  readonly #events: SpdyConnectionEvents;
  readonly #streams = new Map<number, StreamState>();
  readonly #headerWriter = new HeaderWriter();
  readonly #headerReader = new HeaderReader();
  readonly #unread: UnreadReplies;
  #nextId: number;
  #isClosing = false;
  readonly #received = new UnreadBytes();

  constructor(stream: ByteStream, side: 'client' | 'server', events: SpdyConnectionEvents) {
    this.#stream = stream;
    this.#events = events;
    this.#unread = new UnreadReplies(stream);
    this.#nextId = side === 'client' ? 1 : 2;
  }

  open(headers: SpdyHeaders, events: SpdyStreamEvents): SpdyStream {
    const id = this.#nextId;
    this.#nextId += 2;
    this.#streams.set(id, { events, isLocalEnded: false, isRemoteEnded: false });
    this.#writeControl(
      types.synStream,
      0,
      uint32(id),
      uint32(0),
      Uint8Array.of(0, 0),
      this.#headerWriter.write(headers),
    );
    return new SpdyStream(this, id, headers);
  }

  /**
   * Flushes pending writes and closes the connection. Reading resumes, because the peer's close arrives only
   * after its remaining data.
   */
  close(): void {
    this.#isClosing = true;
    this.#stream.end();
    this.#stream.resume();
  }

  pause(): void {
    if (!this.#isClosing) this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  writeData(id: number, bytes: Uint8Array, isLast: boolean): boolean {
    const state = this.#streams.get(id);
    if (state === undefined || state.isLocalEnded) return true;
    state.isLocalEnded = isLast;
    const head = concatBytes([uint32(id), uint32(bytes.length + (isLast ? finFlag * 2 ** 24 : 0))]);
    const isFree = this.#stream.write(concatBytes([head, bytes]));
    this.#forgetIfDone(id, state);
    return isFree;
  }

  reset(id: number): void {
    if (!this.#streams.delete(id)) return;
    this.#writeControl(types.rstStream, 0, uint32(id), uint32(cancelStatus));
  }

  data(bytes: Uint8Array): void {
    this.#received.add(bytes);
    while (this.#received.bytes.length >= 8) {
      const unread = this.#received.bytes;
      const view = new DataView(unread.buffer, unread.byteOffset, unread.byteLength);
      const [first, second] = [view.getUint32(0), view.getUint32(4)];
      const length = second & 0xffffff;
      if (length > frameBytesMax) return this.#stream.destroy();
      if (unread.length < 8 + length) return;
      const payload = this.#received.take(8 + length).subarray(8);
      const isLast = ((second >>> 24) & finFlag) !== 0;
      if (first < 2 ** 31) this.#handleData(first, payload, isLast);
      else if (!this.#handleControl(first & 0xffff, payload, isLast)) return this.#stream.destroy();
    }
  }

  drained(): void {
    this.#unread.drained();
    this.#events.drained();
  }

  ended(): void {
    this.#stream.end();
  }

  closed(): void {
    const streams = [...this.#streams.values()];
    this.#streams.clear();
    for (const { events } of streams) events.broken();
    this.#events.closed();
  }

  #handleData(id: number, payload: Uint8Array, isLast: boolean): void {
    const state = this.#streams.get(id);
    if (state === undefined || state.isRemoteEnded) return;
    if (payload.length > 0) state.events.data(payload);
    if (isLast) this.#handleRemoteEnd(id, state);
  }

  #handleRemoteEnd(id: number, state: StreamState): void {
    state.isRemoteEnded = true;
    state.events.ended();
    this.#forgetIfDone(id, state);
  }

  #forgetIfDone(id: number, state: StreamState): void {
    if (state.isLocalEnded && state.isRemoteEnded) this.#streams.delete(id);
  }

  /** Handles a control frame. Returns false on a protocol error. */
  #handleControl(type: number, payload: Uint8Array, isLast: boolean): boolean {
    const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
    switch (type) {
      case types.synStream: {
        if (payload.length < 10 || this.#streams.size >= streamsMax) return false;
        const id = view.getUint32(0) & 0x7fffffff;
        const headers = this.#headerReader.read(payload.subarray(10));
        // A duplicate ID would replace the first stream, which would then never be counted or closed.
        if (headers === undefined || this.#streams.has(id)) return false;
        const state: { isLocalEnded: boolean; isRemoteEnded: boolean; events?: SpdyStreamEvents } = {
          isLocalEnded: false,
          isRemoteEnded: false,
        };
        this.#streams.set(id, state as StreamState);
        this.#unread.written(this.#writeControl(types.synReply, 0, uint32(id), this.#headerWriter.write({})));
        state.events = this.#events.opened(new SpdyStream(this, id, headers));
        if (isLast) this.#handleRemoteEnd(id, state as StreamState);
        return true;
      }
      case types.synReply:
        // The headers are unused, but must be decompressed because later headers depend on the zlib state.
        return payload.length >= 4 && this.#headerReader.read(payload.subarray(4)) !== undefined;
      case types.rstStream: {
        if (payload.length < 8) return false;
        const id = view.getUint32(0) & 0x7fffffff;
        const state = this.#streams.get(id);
        this.#streams.delete(id);
        state?.events.broken();
        return true;
      }
      case types.ping: {
        if (payload.length !== 4) return false;
        // This side never sends pings, so every ping is a request.
        this.#unread.written(this.#writeControl(types.ping, 0, payload));
        return true;
      }
      default:
        // Other frames, such as SETTINGS, WINDOW_UPDATE and GOAWAY, are ignored.
        return true;
    }
  }

  #writeControl(type: number, flags: number, ...parts: readonly Uint8Array[]): boolean {
    const payload = concatBytes(parts);
    const head = concatBytes([
      Uint8Array.of(0x80, version, 0, type),
      uint32(payload.length + flags * 2 ** 24),
    ]);
    return this.#stream.write(concatBytes([head, payload]));
  }
}

function uint32(value: number): Uint8Array {
  return Uint8Array.of(value >>> 24, (value >>> 16) & 0xff, (value >>> 8) & 0xff, value & 0xff);
}
