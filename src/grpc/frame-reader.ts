import { emptyBytes } from '../base/bytes.ts';
import {
  ConnectionError,
  defaultMaxFrameBytes,
  errorCode,
  flag,
  frameHeaderBytes,
  frameType,
  preface,
  protocolError,
  readUint32,
} from './frame.ts';
import type { HeaderBlock } from './header-block.ts';
import { HpackDecoder } from './hpack-decoder.ts';

/**
 * The largest frame that we accept. It stays at the default, because larger frames would only delay other
 * streams.
 */
const receiveFrameBytesMax = defaultMaxFrameBytes;
/**
 * Limits a header list, measured as in RFC 9113 §6.5.2, and also an encoded block that spans CONTINUATION
 * frames.
 */
export const headerListBytesMax = 65_536;

/** Receives well-formed frames. Each method may throw a ConnectionError. */
export interface FrameHandler {
  /** `length` includes the padding, because flow control counts it. */
  onData(id: number, payload: Uint8Array, length: number, endStream: boolean): void;
  /** Called once a header block is complete. */
  onHeaders(id: number, block: HeaderBlock, endStream: boolean): void;
  onReset(id: number, code: number): void;
  /** Called for each parameter of a SETTINGS frame, before `onSettingsEnd`. */
  onSetting(id: number, value: number): void;
  onSettingsEnd(): void;
  onPing(payload: Uint8Array): void;
  onPingAck(): void;
  onGoaway(lastStreamId: number, code: number, debug: string): void;
  onWindowUpdate(id: number, increment: number): void;
  /** Called for a malformed frame that ends only its stream. */
  onStreamError(id: number, code: number, reason: string): void;
  /** Called for each frame that costs work but carries no request, so that the handler can limit their rate. */
  countOverheadFrame(what: string): void;
}

/** Splits the input of an HTTP/2 connection into frames, and validates what needs no state of a stream. */
export class FrameReader {
  readonly #handler: FrameHandler;
  readonly #decoder = new HpackDecoder(headerListBytesMax);
  #prefaceLeft: number;
  #hasSettings = false;
  #isStopped = false;
  /** The buffer for a partially received frame, of which `#pendingLength` bytes are filled. */
  #pending: Uint8Array = new Uint8Array(frameHeaderBytes);
  #pendingLength = 0;
  #blockStream = 0;
  #blockEndStream = false;
  #blockParts: Uint8Array[] | undefined;
  #blockBytes = 0;

  constructor(role: 'server' | 'client', handler: FrameHandler) {
    this.#handler = handler;
    this.#prefaceLeft = role === 'server' ? preface.length : 0;
  }

  /** Ignores all further frames, including the rest of the current chunk. */
  stop(): void {
    this.#isStopped = true;
    this.#blockParts = undefined;
  }

  /** Passes each frame that `chunk` completes to the handler. @throws ConnectionError */
  read(chunk: Uint8Array): void {
    let at = 0;
    const end = chunk.length;
    while (this.#prefaceLeft > 0 && at < end) {
      if (chunk[at++] !== preface[preface.length - this.#prefaceLeft--]) {
        throw new ConnectionError(
          errorCode.protocolError,
          'the connection does not begin with the HTTP/2 preface',
        );
      }
    }
    while (at < end && !this.#isStopped) {
      if (this.#pendingLength > 0) {
        at = this.#completePending(chunk, at);
        continue;
      }
      const left = end - at;
      if (left < frameHeaderBytes) {
        this.#pending = new Uint8Array(frameHeaderBytes);
        this.#pending.set(chunk.subarray(at));
        this.#pendingLength = left;
        return;
      }
      const total = frameHeaderBytes + this.#frameLength(chunk, at);
      if (left < total) {
        this.#pending = new Uint8Array(total);
        this.#pending.set(chunk.subarray(at));
        this.#pendingLength = left;
        return;
      }
      this.#frame(chunk, at, total - frameHeaderBytes);
      at += total;
    }
  }

  /** Fills the pending frame from `chunk`. Returns the offset of the first unconsumed byte. */
  #completePending(chunk: Uint8Array, at: number): number {
    const missing = this.#pending.length - this.#pendingLength;
    const taken = Math.min(missing, chunk.length - at);
    this.#pending.set(chunk.subarray(at, at + taken), this.#pendingLength);
    this.#pendingLength += taken;
    if (taken < missing) return at + taken;
    const frame = this.#pending;
    if (frame.length === frameHeaderBytes) {
      const length = this.#frameLength(frame, 0);
      if (length > 0) {
        this.#pending = new Uint8Array(frameHeaderBytes + length);
        this.#pending.set(frame);
        return at + taken;
      }
    }
    this.#pendingLength = 0;
    this.#frame(frame, 0, frame.length - frameHeaderBytes);
    return at + taken;
  }

  #frameLength(bytes: Uint8Array, at: number): number {
    const length = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
    if (length > receiveFrameBytesMax) {
      throw new ConnectionError(
        errorCode.frameSizeError,
        `frame size ${length} exceeds ${receiveFrameBytesMax} bytes`,
      );
    }
    return length;
  }

  #frame(bytes: Uint8Array, at: number, length: number): void {
    const type = bytes[at + 3]!;
    const flags = bytes[at + 4]!;
    const id = readUint32(bytes, at + 5) & 0x7fffffff;
    const start = at + frameHeaderBytes;
    const end = start + length;
    if (!this.#hasSettings && (type !== frameType.settings || (flags & flag.ack) !== 0)) {
      throw protocolError('the first frame is not SETTINGS');
    }
    if (this.#blockParts !== undefined && (type !== frameType.continuation || id !== this.#blockStream)) {
      throw protocolError('a header block is interrupted');
    }
    switch (type) {
      case frameType.data:
        this.#onData(bytes, start, end, flags, id);
        break;
      case frameType.headers:
        this.#onHeaders(bytes, start, end, flags, id);
        break;
      case frameType.priority:
        this.#onPriority(bytes, start, length, id);
        break;
      case frameType.rstStream:
        this.#onReset(bytes, start, length, id);
        break;
      case frameType.settings:
        this.#onSettings(bytes, start, length, flags, id);
        break;
      case frameType.pushPromise:
        throw protocolError('PUSH_PROMISE is not enabled');
      case frameType.ping:
        this.#onPing(bytes, start, length, flags, id);
        break;
      case frameType.goaway:
        this.#onGoaway(bytes, start, end, id);
        break;
      case frameType.windowUpdate:
        this.#onWindowUpdate(bytes, start, length, id);
        break;
      case frameType.continuation:
        this.#onContinuation(bytes, start, end, flags);
        break;
      default:
        // Unknown frame types must be ignored (§4.1).
        this.#handler.countOverheadFrame('unknown');
    }
  }

  #onData(bytes: Uint8Array, start: number, end: number, flags: number, id: number): void {
    if (id === 0) throw protocolError('DATA on stream 0');
    const length = end - start;
    let from = start;
    let to = end;
    if ((flags & flag.padded) !== 0) {
      if (length === 0) throw new ConnectionError(errorCode.frameSizeError, 'padded DATA has no pad length');
      to -= bytes[from++]!;
      if (to < from) throw protocolError('padding is longer than its frame');
    }
    const payload = from === to ? emptyBytes : bytes.subarray(from, to);
    this.#handler.onData(id, payload, length, (flags & flag.endStream) !== 0);
  }

  #onHeaders(bytes: Uint8Array, start: number, end: number, flags: number, id: number): void {
    if (id === 0) throw protocolError('HEADERS on stream 0');
    let from = start;
    let to = end;
    if ((flags & flag.padded) !== 0) {
      if (from === to)
        throw new ConnectionError(errorCode.frameSizeError, 'padded HEADERS have no pad length');
      to -= bytes[from++]!;
    }
    if ((flags & flag.priority) !== 0) {
      if (to - from < 5)
        throw new ConnectionError(errorCode.frameSizeError, 'HEADERS frame is too short for its priority');
      if ((readUint32(bytes, from) & 0x7fffffff) === id) throw protocolError('a stream depends on itself');
      from += 5;
    }
    if (to < from) throw protocolError('padding is longer than its frame');
    const endStream = (flags & flag.endStream) !== 0;
    if ((flags & flag.endHeaders) !== 0) {
      this.#onBlock(id, bytes, from, to, endStream);
      return;
    }
    this.#blockStream = id;
    this.#blockEndStream = endStream;
    this.#blockParts = [bytes.subarray(from, to)];
    this.#blockBytes = to - from;
  }

  #onContinuation(bytes: Uint8Array, start: number, end: number, flags: number): void {
    const parts = this.#blockParts;
    if (parts === undefined) throw protocolError('CONTINUATION without HEADERS');
    if (start === end) this.#handler.countOverheadFrame('empty CONTINUATION');
    parts.push(bytes.subarray(start, end));
    this.#blockBytes += end - start;
    if (this.#blockBytes > headerListBytesMax) {
      throw new ConnectionError(
        errorCode.enhanceYourCalm,
        `header block exceeds ${headerListBytesMax} bytes`,
      );
    }
    if ((flags & flag.endHeaders) === 0) return;
    const block = new Uint8Array(this.#blockBytes);
    let at = 0;
    for (const part of parts) {
      block.set(part, at);
      at += part.length;
    }
    this.#blockParts = undefined;
    this.#onBlock(this.#blockStream, block, 0, at, this.#blockEndStream);
  }

  #onBlock(id: number, bytes: Uint8Array, start: number, end: number, endStream: boolean): void {
    // Always decode the block, to keep the dynamic table in sync with the peer's.
    this.#handler.onHeaders(id, this.#decoder.decode(bytes, start, end), endStream);
  }

  #onPriority(bytes: Uint8Array, start: number, length: number, id: number): void {
    if (id === 0) throw protocolError('PRIORITY on stream 0');
    this.#handler.countOverheadFrame('PRIORITY');
    if (length !== 5)
      this.#handler.onStreamError(id, errorCode.frameSizeError, 'PRIORITY is not 5 bytes long');
    else if ((readUint32(bytes, start) & 0x7fffffff) === id)
      throw protocolError('a stream depends on itself');
  }

  #onReset(bytes: Uint8Array, start: number, length: number, id: number): void {
    if (length !== 4) throw new ConnectionError(errorCode.frameSizeError, 'RST_STREAM is not 4 bytes long');
    this.#handler.onReset(id, readUint32(bytes, start));
  }

  #onSettings(bytes: Uint8Array, start: number, length: number, flags: number, id: number): void {
    if (id !== 0) throw protocolError('SETTINGS on a stream');
    if ((flags & flag.ack) !== 0) {
      if (length !== 0)
        throw new ConnectionError(errorCode.frameSizeError, 'SETTINGS with ACK are not empty');
      return;
    }
    if (length % 6 !== 0) throw new ConnectionError(errorCode.frameSizeError, 'SETTINGS frame is truncated');
    this.#handler.countOverheadFrame('SETTINGS');
    for (let at = start; at < start + length; at += 6) {
      this.#handler.onSetting((bytes[at]! << 8) | bytes[at + 1]!, readUint32(bytes, at + 2));
    }
    this.#hasSettings = true;
    this.#handler.onSettingsEnd();
  }

  #onPing(bytes: Uint8Array, start: number, length: number, flags: number, id: number): void {
    if (id !== 0) throw protocolError('PING on a stream');
    if (length !== 8) throw new ConnectionError(errorCode.frameSizeError, 'PING is not 8 bytes long');
    if ((flags & flag.ack) !== 0) this.#handler.onPingAck();
    else this.#handler.onPing(bytes.subarray(start, start + 8));
  }

  #onGoaway(bytes: Uint8Array, start: number, end: number, id: number): void {
    if (id !== 0) throw protocolError('GOAWAY on a stream');
    if (end - start < 8) throw new ConnectionError(errorCode.frameSizeError, 'GOAWAY is too short');
    this.#handler.countOverheadFrame('GOAWAY');
    const last = readUint32(bytes, start) & 0x7fffffff;
    let debug = '';
    for (let i = start + 8; i < end; i++) debug += String.fromCharCode(bytes[i]!);
    this.#handler.onGoaway(last, readUint32(bytes, start + 4), debug);
  }

  #onWindowUpdate(bytes: Uint8Array, start: number, length: number, id: number): void {
    if (length !== 4)
      throw new ConnectionError(errorCode.frameSizeError, 'WINDOW_UPDATE is not 4 bytes long');
    this.#handler.onWindowUpdate(id, readUint32(bytes, start) & 0x7fffffff);
  }
}
