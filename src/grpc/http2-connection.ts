/**
 * grpc/ implements HTTP/2, HPACK and gRPC for both servers and clients. This file holds the state of an
 * HTTP/2 connection and its streams. frame-reader.ts parses its input, and frame-writer.ts writes its output.
 *
 * It runs over a ByteStream and uses the platform's clock, so it works both in production and in simulation.
 * The transport handles messages as bytes and does not parse protobuf.
 *
 * Invariants:
 * - G1: the events do not depend on how the input is split into chunks.
 * - G2: invalid input ends its stream or connection with the error code from RFC 9113, and never crashes the
 *   process.
 * - G3: all frames of one event loop iteration are sent in one write, and are not delayed beyond it.
 * - G4: the limits in these three files bound the memory per connection, whatever the peer sends.
 *   UnreadResponses bounds what it fails to read.
 * - G5: DATA never exceeds the peer's windows, and its bytes are copied once on the way out.
 */
import { defineLimit } from '../base/limits.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import {
  ConnectionError,
  defaultMaxFrameBytes,
  defaultWindowBytes,
  errorCode,
  maxFrameBytesLimit,
  protocolError,
  setting,
  streamIdMax,
  windowBytesMax,
} from './frame.ts';
import { FrameReader, headerListBytesMax, type FrameHandler } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';
import type { HeaderBlock } from './header-block.ts';
import { Http2Stream, type StreamConnection, type StreamOwner } from './http2-stream.ts';
import type { UnreadResponses } from './unread-responses.ts';
import { renewedMap } from '../base/renewed-map.ts';
import { TokenBucket } from '../base/token-bucket.ts';

/**
 * The receive windows per stream and per connection. Data is consumed as it arrives, so they never fill up.
 */
const streamWindowBytes = 1_048_576;
const connectionWindowBytes = 16_777_216;
/** Maximum number of concurrent streams per client connection. */
export const concurrentStreamsMax = defineLimit('grpc.concurrent-streams', 4_096, [16, 64]);
/**
 * Limits the buffered, incomplete requests of all streams together. Otherwise 4096 streams that each withhold
 * the end of a message could use 8 GiB.
 */
const unfinishedBytesMax = 67_108_864;
/** After receiving this much, a server's connection yields, because Node would read 2 MiB in one iteration. */
const receiveBurstBytesMax = defineLimit('grpc.receive-burst-bytes', 131_072, [64, 4096]);
/** The burst and rate limit for resets, settings and empty frames (CVE-2023-44487 and similar attacks). */
const overheadFrameBurst = 1_000;
const overheadFramesPerSecond = 100;
/** How long a half-closed connection waits for the peer to close its side. */
const lingerMillis = 1_000;
/** Number of locally reset streams whose late frames are ignored. */
const resetStreamsRemembered = 256;

export interface Http2Events {
  /**
   * Called when the peer opens a stream (servers only). The returned owner receives the stream's later
   * events.
   */
  opened(stream: Http2Stream, block: HeaderBlock, endStream: boolean): StreamOwner | undefined;
  /** Called for each PING that is not an ACK. */
  pinged?(): void;
  /** Called on GOAWAY. The peer accepts no new streams, and has not processed those above `lastStreamId`. */
  goingAway?(lastStreamId: number, code: number, debug: string): void;
  /** Called when the peer's first SETTINGS frame arrives, which means that it is ready. */
  settingsReceived?(): void;
  /** Called when a stream has closed. */
  streamClosed?(): void;
  /** Called last, after all streams have been notified. */
  closed(reason: string): void;
}

export class Http2Connection implements StreamEvents, FrameHandler, StreamConnection {
  readonly transport: ByteStream;
  readonly writer: FrameWriter;
  /** Streams that are open or half closed. */
  streams = new Map<number, Http2Stream>();
  /** Counts received chunks, so that keepalive can detect whether the peer is alive. */
  receivedCount = 0;
  /** The bytes buffered for incomplete messages and bodies on this connection. */
  #unfinishedBytes = 0;
  peerStreamsMax = Number.POSITIVE_INFINITY;
  isClosed = false;
  /** If set, accounts for the messages that stay queued. */
  unread: UnreadResponses | undefined;
  /** The number of such messages on this connection. */
  heldMessages = 0;

  readonly #role: 'server' | 'client';
  readonly #clock: Clock;
  readonly #events: Http2Events;
  readonly #reader: FrameReader;
  readonly #overheadLimiter: TokenBucket;
  readonly #sendQueue: Http2Stream[] = [];
  readonly #resetStreams = new Set<number>();
  #settingsSeen = false;
  readonly #streamsMax: number;
  #receivedBytes = 0;
  #peerInitialWindow = defaultWindowBytes;
  #lastPeerStream = 0;
  #nextStream = 1;
  #receiveBurstBytes = 0;
  #lastAcceptedStream = streamIdMax;
  #goawaySent = false;
  #onPingAck: (() => void) | undefined;
  #lingerTimer: Timer | undefined;

  /** @param streamsMax the limit on a client's concurrent streams, capped at `concurrentStreamsMax` */
  constructor(
    role: 'server' | 'client',
    transport: ByteStream,
    clock: Clock,
    events: Http2Events,
    streamsMax = concurrentStreamsMax.value,
  ) {
    this.#streamsMax = Math.min(streamsMax, concurrentStreamsMax.value);
    this.#role = role;
    this.transport = transport;
    this.#clock = clock;
    this.#events = events;
    this.#overheadLimiter = new TokenBucket(
      overheadFrameBurst,
      overheadFramesPerSecond,
      clock.monotonicMillis(),
    );
    this.#reader = new FrameReader(role, this);
    this.writer = new FrameWriter(role, transport, clock, () => this.#drainSendQueue());
  }

  /** Sends the preface and our settings. */
  begin(): void {
    const settings: readonly (readonly [number, number])[] = [
      [setting.initialWindowSize, streamWindowBytes],
      [setting.maxHeaderListSize, headerListBytesMax],
      this.#role === 'server' ? [setting.maxConcurrentStreams, this.#streamsMax] : [setting.enablePush, 0],
    ];
    this.writer.writeSettings(settings);
    this.writer.writeWindowUpdate(0, connectionWindowBytes - defaultWindowBytes);
    this.writer.scheduleFlush();
  }

  // ——— Receiving ———

  data(bytes: Uint8Array): void {
    if (this.isClosed) return;
    this.writer.isReceiving = true;
    this.receivedCount++;
    this.streams = renewedMap(this.streams, this.receivedCount);
    try {
      this.#reader.read(bytes);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.fail(error.code, error.message);
    }
    this.writer.isReceiving = false;
    this.writer.flush();
    this.#receiveBurstBytes += bytes.length;
    if (this.#receiveBurstBytes < receiveBurstBytesMax.value || this.#role !== 'server' || this.isClosed)
      return;
    this.#receiveBurstBytes = 0;
    this.transport.pause();
    this.#clock.setTimer(0, () => this.transport.resume());
  }

  drained(): void {
    this.writer.drained();
  }

  ended(): void {
    // A peer that half-closes cannot acknowledge further data, so close the whole connection.
    this.#shutDown('the peer closed the connection');
    this.transport.end();
  }

  closed(error?: string): void {
    this.#lingerTimer?.cancel();
    this.#shutDown(error ?? 'the connection was closed');
  }

  // ——— Frames from the reader ———

  onData(id: number, payload: Uint8Array, length: number, endStream: boolean): void {
    const stream = this.streams.get(id);
    this.#receivedBytes += length;
    if (this.#receivedBytes > connectionWindowBytes) {
      throw new ConnectionError(errorCode.flowControlError, 'DATA exceeds the connection window');
    }
    if (this.#receivedBytes > connectionWindowBytes / 2) {
      this.writer.writeWindowUpdate(0, this.#receivedBytes);
      this.#receivedBytes = 0;
    }
    if (stream === undefined) {
      if (this.#isIdle(id)) throw protocolError('DATA on an idle stream');
      // Frames may still be on their way to a stream that we have reset or ignored (§5.1, §6.8).
      if (this.#role === 'server' && !this.#resetStreams.has(id) && id <= this.#lastAcceptedStream)
        this.#writeReset(id, errorCode.streamClosed);
      return;
    }
    if (stream.remoteClosed) {
      this.onStreamError(id, errorCode.streamClosed, 'DATA after the end of its stream');
      return;
    }
    if (payload.length === 0 && !endStream) this.countOverheadFrame('empty DATA');
    stream.receivedBytes += length;
    if (stream.receivedBytes > streamWindowBytes) {
      this.onStreamError(id, errorCode.flowControlError, 'DATA exceeds the stream window');
      return;
    }
    if (!this.#checkContentLength(stream, payload.length, endStream)) return;
    if (endStream) {
      stream.remoteClosed = true;
    } else if (stream.receivedBytes > streamWindowBytes / 2) {
      this.writer.writeWindowUpdate(id, stream.receivedBytes);
      stream.receivedBytes = 0;
    }
    stream.owner?.data(payload, endStream);
    if (endStream) this.#forgetIfClosed(stream);
  }

  /** Counts `length` bytes of a request's body. Resets the stream if they contradict content-length (§8.1.1). */
  #checkContentLength(stream: Http2Stream, length: number, endStream: boolean): boolean {
    if (stream.contentBytesLeft === undefined) return true;
    stream.contentBytesLeft -= length;
    if (endStream ? stream.contentBytesLeft === 0 : stream.contentBytesLeft >= 0) return true;
    this.onStreamError(stream.id, errorCode.protocolError, 'the body does not match content-length');
    return false;
  }

  onHeaders(id: number, block: HeaderBlock, endStream: boolean): void {
    const stream = this.streams.get(id);
    if (stream !== undefined) {
      if (stream.remoteClosed) {
        this.onStreamError(id, errorCode.streamClosed, 'HEADERS after the end of their stream');
        return;
      }
      if (block.oversize) {
        this.onStreamError(id, errorCode.enhanceYourCalm, 'the header list is too long');
        return;
      }
      if (this.#role === 'server' && !endStream) {
        this.onStreamError(id, errorCode.protocolError, 'trailers do not end their stream');
        return;
      }
      if (!this.#checkContentLength(stream, 0, endStream)) return;
      if (endStream) stream.remoteClosed = true;
      stream.owner?.headers(block, endStream);
      if (endStream) this.#forgetIfClosed(stream);
      return;
    }
    if (this.#resetStreams.has(id)) return;
    if (this.#role === 'client') {
      if (this.#isIdle(id)) throw protocolError('HEADERS on an idle stream');
      return;
    }
    if (id % 2 === 0) throw protocolError('a client opened a stream with an even id');
    if (id <= this.#lastPeerStream)
      throw new ConnectionError(errorCode.streamClosed, `stream ${id} was used before`);
    this.#lastPeerStream = id;
    // Ignore streams above the id that we sent in GOAWAY (§6.8).
    if (id > this.#lastAcceptedStream) return;
    if (this.streams.size >= this.#streamsMax) {
      this.countOverheadFrame('refused HEADERS');
      this.#writeReset(id, errorCode.refusedStream);
      return;
    }
    if (block.oversize) {
      this.#writeReset(id, errorCode.enhanceYourCalm);
      this.countOverheadFrame('oversize HEADERS');
      return;
    }
    const opened = new Http2Stream(this, id, this.#peerInitialWindow);
    opened.remoteClosed = endStream;
    this.streams.set(id, opened);
    const owner = this.#events.opened(opened, block, endStream);
    opened.owner = owner;
    this.#forgetIfClosed(opened);
  }

  onReset(id: number, code: number): void {
    if (id === 0 || this.#isIdle(id)) throw protocolError('RST_STREAM on an idle stream');
    if (this.#role === 'server') this.countOverheadFrame('RST_STREAM');
    const stream = this.streams.get(id);
    if (stream === undefined) return;
    this.#breakStream(
      stream,
      code,
      code === errorCode.cancel ? 'context canceled' : `the peer reset the stream (${code})`,
    );
  }

  onSettingsEnd(): void {
    this.writer.writeSettingsAck();
    if (!this.#settingsSeen) {
      this.#settingsSeen = true;
      this.#events.settingsReceived?.();
    }
    this.#drainSendQueue();
  }

  onSetting(id: number, value: number): void {
    switch (id) {
      case setting.enablePush:
        if (value > 1) throw protocolError('ENABLE_PUSH is neither 0 nor 1');
        break;
      case setting.maxConcurrentStreams:
        this.peerStreamsMax = value;
        break;
      case setting.initialWindowSize: {
        if (value > windowBytesMax)
          throw new ConnectionError(errorCode.flowControlError, 'INITIAL_WINDOW_SIZE is above 2^31-1');
        const change = value - this.#peerInitialWindow;
        this.#peerInitialWindow = value;
        for (const stream of this.streams.values()) {
          stream.sendWindow += change;
          if (stream.sendWindow > windowBytesMax) {
            throw new ConnectionError(errorCode.flowControlError, 'INITIAL_WINDOW_SIZE overflows a window');
          }
          if (stream.hasQueued) this.scheduleStream(stream);
        }
        break;
      }
      case setting.maxFrameSize:
        if (value < defaultMaxFrameBytes || value > maxFrameBytesLimit)
          throw protocolError('MAX_FRAME_SIZE is out of range');
        this.writer.peerFrameBytesMax = value;
        break;
      default:
      // Ignore HEADER_TABLE_SIZE because our encoder has no dynamic table, MAX_HEADER_LIST_SIZE because our
      // lists are short, and unknown settings as §6.5.2 requires.
    }
  }

  onPingAck(): void {
    const onAck = this.#onPingAck;
    this.#onPingAck = undefined;
    onAck?.();
  }

  onPing(payload: Uint8Array): void {
    this.writer.writePingAck(payload);
    this.#events.pinged?.();
  }

  onGoaway(lastStreamId: number, code: number, debug: string): void {
    this.#events.goingAway?.(lastStreamId, code, debug);
  }

  onWindowUpdate(id: number, increment: number): void {
    if (id === 0) {
      if (increment === 0) throw protocolError('WINDOW_UPDATE of 0');
      this.writer.sendWindow += increment;
      if (this.writer.sendWindow > windowBytesMax) {
        throw new ConnectionError(errorCode.flowControlError, 'the connection window overflows');
      }
      this.#drainSendQueue();
      return;
    }
    const stream = this.streams.get(id);
    if (stream === undefined) {
      if (this.#isIdle(id)) throw protocolError('WINDOW_UPDATE on an idle stream');
      return;
    }
    stream.sendWindow += increment;
    if (increment === 0) {
      this.onStreamError(id, errorCode.protocolError, 'WINDOW_UPDATE of 0');
    } else if (stream.sendWindow > windowBytesMax) {
      this.onStreamError(id, errorCode.flowControlError, 'a stream window overflows');
    } else if (stream.hasQueued) {
      this.scheduleStream(stream);
      this.#drainSendQueue();
    }
  }

  #isIdle(id: number): boolean {
    if (this.#role === 'server') return id % 2 === 0 || id > this.#lastPeerStream;
    return id % 2 === 0 || id >= this.#nextStream;
  }

  countOverheadFrame(what: string): void {
    if (!this.#overheadLimiter.take(this.#clock.monotonicMillis())) {
      throw new ConnectionError(errorCode.enhanceYourCalm, `too many ${what} frames`);
    }
  }

  onStreamError(id: number, code: number, reason: string): void {
    this.countOverheadFrame('malformed');
    const stream = this.streams.get(id);
    this.#writeReset(id, code);
    if (stream !== undefined) this.#breakStream(stream, code, reason);
  }

  #breakStream(stream: Http2Stream, code: number, reason: string): void {
    stream.remoteClosed = true;
    stream.localClosed = true;
    stream.dropQueue();
    this.#forget(stream);
    const { owner } = stream;
    stream.owner = undefined;
    owner?.aborted(code, reason);
  }

  // ——— Sending ———

  /** Opens a stream (clients only). Returns undefined if stream ids are exhausted. */
  open(owner: StreamOwner): Http2Stream | undefined {
    if (this.#nextStream > streamIdMax) return undefined;
    const stream = new Http2Stream(this, this.#nextStream, this.#peerInitialWindow);
    this.#nextStream += 2;
    stream.owner = owner;
    this.streams.set(stream.id, stream);
    return stream;
  }

  /** Fails the streams above `lastStreamId`, which the peer will never process (§6.8). */
  refuseAbove(lastStreamId: number, reason: string): void {
    for (const stream of this.streams.values()) {
      if (stream.id > lastStreamId) this.#breakStream(stream, errorCode.refusedStream, reason);
    }
  }

  /** Adds a stream to the send queue. */
  scheduleStream(stream: Http2Stream): void {
    if (stream.isScheduled) return;
    stream.isScheduled = true;
    this.#sendQueue.push(stream);
  }

  /** Tries to send the stream's queued data. Returns whether all of it was sent. */
  sendQueued(stream: Http2Stream): boolean {
    this.#drainSendQueue();
    return !stream.hasQueued;
  }

  /** Called once our side of a stream has been completely sent. */
  streamSent(stream: Http2Stream): void {
    stream.owner?.finished?.();
    this.writer.flushIfLarge();
    if (stream.remoteClosedAfterSend && !stream.remoteClosed) this.resetStream(stream, errorCode.noError);
    else this.#forgetIfClosed(stream);
  }

  resetStream(stream: Http2Stream, code: number): void {
    if (!this.streams.has(stream.id)) return;
    stream.remoteClosed = true;
    stream.localClosed = true;
    stream.owner = undefined;
    stream.dropQueue();
    this.#writeReset(stream.id, code);
    this.#forget(stream);
    this.writer.scheduleFlush();
  }

  /** Resets a stream whose client does not read, and notifies its owner. */
  evict(stream: Http2Stream): void {
    if (!this.streams.has(stream.id)) return;
    try {
      this.#writeReset(stream.id, errorCode.enhanceYourCalm);
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      this.fail(error.code, error.message);
    }
    this.#breakStream(stream, errorCode.enhanceYourCalm, 'the client is not reading its responses');
    this.writer.scheduleFlush();
  }

  /**
   * Reserves buffer space for an incomplete message, or releases it if `bytes` is negative. Returns false if
   * the limit is reached.
   */
  reserve(bytes: number): boolean {
    if (this.#unfinishedBytes + bytes > unfinishedBytesMax && bytes > 0) return false;
    this.#unfinishedBytes += bytes;
    return true;
  }

  /** Sends a PING and calls `onAck` when it is acknowledged. Only one may be outstanding. */
  ping(onAck: () => void): void {
    this.#onPingAck = onAck;
    this.writer.writePing();
  }

  /** Sends GOAWAY. A `final` one fixes the last stream id, and is sent once the peer has seen the first. */
  sendGoaway(code: number, debug: string, final: boolean): void {
    if (this.isClosed) return;
    this.#goawaySent = true;
    if (final) this.#lastAcceptedStream = Math.min(this.#lastAcceptedStream, this.#lastPeerStream);
    this.writer.writeGoaway(this.#lastAcceptedStream, code, debug);
    if (final) this.#endIfIdle();
  }

  /** Closes the connection with GOAWAY. */
  fail(code: number, reason: string): void {
    if (this.isClosed) return;
    this.sendGoaway(code, reason, true);
    this.writer.flushNow();
    this.#shutDown(reason);
    this.#halfClose();
  }

  /** Closes the connection immediately, without GOAWAY. */
  destroy(reason: string): void {
    this.#shutDown(reason);
    this.transport.destroy();
  }

  /** Sends from the queued streams in round-robin order while the windows and the transport allow it. */
  #drainSendQueue(): void {
    let stuck = 0;
    while (this.#sendQueue.length > stuck && this.writer.mayWrite) {
      const stream = this.#sendQueue.shift()!;
      if (!stream.hasQueued) {
        stream.isScheduled = false;
        continue;
      }
      const allDone = stream.flushQueue();
      if (allDone) {
        stream.isScheduled = false;
        if (stream.localClosed) this.streamSent(stream);
        else stream.owner?.drained();
      } else if (stream.sendWindow <= 0) {
        // The stream's next WINDOW_UPDATE queues it again.
        stream.isScheduled = false;
      } else {
        this.#sendQueue.push(stream);
        if (this.writer.sendWindow <= 0) stuck++;
      }
    }
    if (this.writer.hasOutput) this.writer.scheduleFlush();
  }

  #writeReset(id: number, code: number): void {
    this.#resetStreams.add(id);
    if (this.#resetStreams.size > resetStreamsRemembered) {
      for (const oldest of this.#resetStreams) {
        this.#resetStreams.delete(oldest);
        break;
      }
    }
    this.writer.writeReset(id, code);
  }

  #forgetIfClosed(stream: Http2Stream): void {
    if (stream.remoteClosed && stream.localClosed && !stream.hasQueued) this.#forget(stream);
  }

  #forget(stream: Http2Stream): void {
    if (!this.streams.delete(stream.id)) return;
    this.#events.streamClosed?.();
    if (this.#goawaySent) this.#endIfIdle();
  }

  #endIfIdle(): void {
    if (this.streams.size > 0 || this.isClosed || this.#lastAcceptedStream === streamIdMax) return;
    this.writer.flushNow();
    this.#shutDown('the connection was drained');
    this.#halfClose();
  }

  #shutDown(reason: string): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#reader.stop();
    this.writer.stop();
    for (const stream of this.streams.values()) this.#breakStream(stream, errorCode.cancel, reason);
    this.#sendQueue.length = 0;
    this.#events.closed(reason);
  }

  /** Half-closes the transport, and destroys it if the peer does not close its side in time. */
  #halfClose(): void {
    this.transport.end();
    this.#lingerTimer = this.#clock.setTimer(lingerMillis, () => this.transport.destroy());
  }
}
