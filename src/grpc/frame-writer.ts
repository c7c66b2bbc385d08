import { defineLimit } from '../base/limits.ts';
import type { Clock } from '../platform/clock.ts';
import type { ByteStream } from '../platform/streams.ts';
import {
  ConnectionError,
  defaultMaxFrameBytes,
  defaultWindowBytes,
  errorCode,
  flag,
  frameHeaderBytes,
  frameType,
  preface,
} from './frame.ts';
import type { Message } from './message.ts';
import { Output } from './output.ts';

/** Output is flushed early at this size, because one more 16 KiB frame would not fit into a slab. */
const earlyFlushBytes = defineLimit('grpc.early-flush-bytes', 239 * 1024, [16, 1024]);
/** Output above this size is flushed when a stream ends, while it is still in the CPU cache. */
const largeResponseBytes = defineLimit('grpc.large-response-bytes', 65_536, [16, 1024]);
/** After writing this much, a connection yields, so that a large response to a fast client stalls nothing. */
const burstBytesMax = defineLimit('grpc.send-burst-bytes', 4_194_304, [256, 8192]);
/** Sending a message that was queued costs as much as writing this many more bytes. */
const queuedMessageBytes = 1024;
/** Limits the responses to control frames that may queue up for a peer that does not read. */
const controlBytesMax = 1_048_576;

/** The flow-control state of a stream, which each DATA frame updates. */
export interface SendWindow {
  readonly id: number;
  sendWindow: number;
  sentBytes: number;
}

/** Encodes the frames of an HTTP/2 connection, and decides when they are written to the transport. */
export class FrameWriter {
  /** The connection's send window (§6.9). */
  sendWindow = defaultWindowBytes;
  peerFrameBytesMax = defaultMaxFrameBytes;
  /** The DATA bytes of all streams that have been sent. */
  sentBytes = 0;
  /** Set when we send DATA or HEADERS. A ping that follows them is not a strike. */
  sentSincePing = false;
  /** Set while the connection processes input. It calls `flush` afterwards, so none is scheduled. */
  isReceiving = false;

  readonly #role: 'server' | 'client';
  readonly #clock: Clock;
  readonly #output: Output;
  readonly #onWritable: () => void;
  #blocked = false;
  /** The bytes written since the connection last yielded. */
  #burstBytes = 0;
  #isYielding = false;
  #flushScheduled = false;
  /** The bytes of control responses written since the transport signalled backpressure. */
  #controlBytes = 0;
  #isStopped = false;

  /** @param onWritable called when backpressure or a yield has ended */
  constructor(role: 'server' | 'client', transport: ByteStream, clock: Clock, onWritable: () => void) {
    this.#role = role;
    this.#clock = clock;
    this.#onWritable = onWritable;
    this.#output = new Output({
      write: (bytes) => {
        if (!transport.write(bytes)) this.#blocked = true;
        this.#addToBurst(bytes.length);
      },
      get isWrittenOut() {
        return transport.isWrittenOut;
      },
    });
  }

  /** Writes nothing more to the transport. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Called when the transport accepts data again. */
  drained(): void {
    this.#output.reclaim();
    // Node emits `drain` after any large write, even if we were not blocked.
    if (!this.#blocked) return;
    this.#blocked = false;
    this.#onWritable();
    this.flush();
  }

  get hasOutput(): boolean {
    return this.#output.length > 0;
  }

  /** Whether frames may be written now instead of being queued. */
  get mayWrite(): boolean {
    if (this.#output.length > earlyFlushBytes.value) this.flushNow();
    return !this.#blocked && !this.#isYielding && !this.#isStopped;
  }

  /** Reports whether `length` bytes of DATA can be sent immediately in one frame. */
  mayWriteData(stream: SendWindow, length: number): boolean {
    return (
      length <= stream.sendWindow &&
      length <= this.sendWindow &&
      length <= this.peerFrameBytesMax &&
      this.mayWrite
    );
  }

  dataAllowance(stream: SendWindow): number {
    return Math.min(stream.sendWindow, this.sendWindow, this.peerFrameBytesMax);
  }

  writeHeaders(id: number, block: Uint8Array, endStream: boolean): void {
    const output = this.#output;
    const max = this.peerFrameBytesMax;
    const end = endStream ? flag.endStream : 0;
    this.sentSincePing = true;
    if (block.length <= max) {
      output.frameHeader(block.length, frameType.headers, end | flag.endHeaders, id);
      output.bytes(block);
    } else {
      output.frameHeader(max, frameType.headers, end, id);
      output.range(block, 0, max);
      for (let at = max; at < block.length; at += max) {
        const to = Math.min(block.length, at + max);
        output.frameHeader(to - at, frameType.continuation, to === block.length ? flag.endHeaders : 0, id);
        output.range(block, at, to);
      }
    }
    if (!this.isReceiving) this.scheduleFlush();
  }

  writeData(
    stream: SendWindow,
    prefix: Uint8Array,
    message: Message,
    length: number,
    endStream: boolean,
  ): void {
    const output = this.#output;
    this.writeDataHeader(stream, length, endStream);
    output.bytes(prefix);
    if ('pieces' in message) for (const piece of message.pieces) output.bytes(piece);
    else output.bytes(message);
  }

  writeDataHeader(stream: SendWindow, length: number, endStream: boolean): void {
    this.#output.frameHeader(length, frameType.data, endStream ? flag.endStream : 0, stream.id);
    stream.sendWindow -= length;
    this.sendWindow -= length;
    stream.sentBytes += length;
    this.sentBytes += length;
    this.sentSincePing = true;
    if (!this.isReceiving) this.scheduleFlush();
  }

  writeDataRange(bytes: Uint8Array, start: number, end: number): void {
    this.#output.range(bytes, start, end);
  }

  /** Called for each message that leaves a queue, so that a long queue of tiny ones also makes it yield. */
  queuedMessageSent(): void {
    this.#addToBurst(queuedMessageBytes);
  }

  /** Hints that `count` bytes of DATA are about to be written, if the windows allow it. */
  expectData(count: number): void {
    this.#output.expect(Math.min(count, earlyFlushBytes.value));
  }

  writeWindowUpdate(id: number, increment: number): void {
    this.#output.frameHeader(4, frameType.windowUpdate, 0, id);
    this.#output.uint32(increment);
    this.#controlSent();
  }

  writeReset(id: number, code: number): void {
    this.#output.frameHeader(4, frameType.rstStream, 0, id);
    this.#output.uint32(code);
    this.#controlSent();
  }

  /** Writes our SETTINGS, after the preface if this is the client. */
  writeSettings(settings: readonly (readonly [id: number, value: number])[]): void {
    const output = this.#output;
    if (this.#role === 'client') output.bytes(preface);
    output.frameHeader(settings.length * 6, frameType.settings, 0, 0);
    for (const [id, value] of settings) {
      output.byte(0);
      output.byte(id);
      output.uint32(value);
    }
  }

  writeSettingsAck(): void {
    this.#output.frameHeader(0, frameType.settings, flag.ack, 0);
    this.#controlSent();
  }

  writePing(): void {
    this.#output.frameHeader(8, frameType.ping, 0, 0);
    this.#output.uint32(0);
    this.#output.uint32(0);
    this.scheduleFlush();
  }

  writePingAck(payload: Uint8Array): void {
    this.#output.frameHeader(8, frameType.ping, flag.ack, 0);
    this.#output.bytes(payload);
    this.#controlSent();
  }

  writeGoaway(lastStreamId: number, code: number, debug: string): void {
    const output = this.#output;
    output.frameHeader(8 + debug.length, frameType.goaway, 0, 0);
    output.uint32(lastStreamId);
    output.uint32(code);
    for (let i = 0; i < debug.length; i++) output.byte(debug.charCodeAt(i) & 0xff);
    this.scheduleFlush();
  }

  /** Writes the buffered output. During input processing, it is written when that finishes instead. */
  flush(): void {
    if (this.isReceiving) return;
    this.flushNow();
  }

  flushNow(): void {
    if (this.#output.length > 0 && !this.#isStopped) this.#output.flush();
  }

  /** Writes the buffered output if it is large. Called when a stream ends. */
  flushIfLarge(): void {
    if (this.#output.length > largeResponseBytes.value) this.flushNow();
  }

  scheduleFlush(): void {
    if (this.#flushScheduled || this.isReceiving) return;
    this.#flushScheduled = true;
    const flush = (): void => {
      this.#flushScheduled = false;
      this.flushNow();
    };
    // A client's calls often originate from many incoming connections, each read in its own callback. A
    // zero-delay timer batches them into one write, which costs more than its payload.
    if (this.#role === 'client') this.#clock.setTimer(0, flush);
    else queueMicrotask(flush);
  }

  #addToBurst(bytes: number): void {
    this.#burstBytes += bytes;
    if (this.#burstBytes < burstBytesMax.value || this.#isYielding) return;
    this.#isYielding = true;
    this.#clock.setTimer(0, () => {
      this.#isYielding = false;
      this.#burstBytes = 0;
      this.#onWritable();
      this.flush();
    });
  }

  #controlSent(): void {
    if (this.#output.length > controlBytesMax) this.flushNow();
    this.#controlBytes = this.#blocked ? this.#controlBytes + frameHeaderBytes + 8 : 0;
    if (this.#controlBytes > controlBytesMax) {
      throw new ConnectionError(
        errorCode.enhanceYourCalm,
        'the peer is not reading the responses to its control frames',
      );
    }
  }
}
