import { sha1 } from '@noble/hashes/legacy.js';

import { concatBytes, encodeUtf8 } from '../base/bytes.ts';
import type { ByteStream, StreamEvents } from '../platform/streams.ts';
import { UnreadReplies } from './unread-replies.ts';
import { UnreadBytes } from './unread-bytes.ts';

/**
 * This directory implements the protocols of upgraded HTTP connections: the server side of WebSocket,
 * SPDY/3.1 (which kubectl and kubelets use for exec, attach and port forwarding), and yamux.
 *
 * It provides only framing over a platform ByteStream. The API server, the kubelet and the store give the
 * streams their meaning.
 *
 * Invariants:
 * - S1: Backpressure is propagated: a relay reads only what its other side can accept.
 * - S2: A protocol error closes the connection, and a peer cannot make this side buffer more than the named
 *   limits.
 */

const acceptSuffix = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
const messageBytesMax = 16 * 1024 * 1024;
/**
 * The maximum number of fragments per message: enough for the largest message in the 4 KiB fragments that Go
 * clients send.
 */
const fragmentsMax = 4096;
/** The maximum payload of a ping (RFC 6455, section 5.5). */
const pingBytesMax = 125;

const opcodes = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;
const normalClosure = 1000;
const protocolError = 1002;
export const invalidPayload = 1007;
const messageTooBig = 1009;

type Headers = Readonly<Record<string, string>>;

/** Returns the subprotocols that the client offers, in its order. */
export function offeredProtocols(request: Headers): readonly string[] {
  return (request['sec-websocket-protocol'] ?? '').split(',').map((name) => name.trim());
}

/**
 * Negotiates a WebSocket upgrade. Returns the first of `protocols` that the client offers, with the headers
 * of the 101 response. The protocol '' matches a client that offers none. Returns undefined if nothing
 * matches or the request is not an upgrade.
 */
export function webSocketHeaders(
  request: Headers,
  protocols: readonly string[],
): { readonly protocol: string; readonly headers: Headers } | undefined {
  const key = request['sec-websocket-key'];
  if (key === undefined || request['upgrade']?.toLowerCase() !== 'websocket') return undefined;
  const offered = offeredProtocols(request);
  const protocol = protocols.find((one) => offered.includes(one));
  if (protocol === undefined) return undefined;
  return {
    protocol,
    headers: {
      upgrade: 'websocket',
      connection: 'Upgrade',
      'sec-websocket-accept': sha1(encodeUtf8(key + acceptSuffix)).toBase64(),
      ...(protocol !== '' && { 'sec-websocket-protocol': protocol }),
    },
  };
}

export interface WebSocketEvents {
  /** Called with each complete message. */
  message(bytes: Uint8Array): void;
  drained(): void;
  /** Called exactly once, after all other events. */
  closed(): void;
}

/** The server side of a WebSocket (RFC 6455). */
export class WebSocket implements StreamEvents {
  readonly #stream: ByteStream;
  readonly #events: WebSocketEvents;
  readonly #unread: UnreadReplies;
  readonly #received = new UnreadBytes();
  #parts: Uint8Array[] = [];
  #isClosing = false;
  #isSendingFragments = false;

  constructor(stream: ByteStream, events: (socket: WebSocket) => WebSocketEvents) {
    this.#stream = stream;
    this.#unread = new UnreadReplies(stream);
    this.#events = events(this);
  }

  /** Sends a binary message. Returns false if the caller should wait for `drained`. */
  send(...parts: readonly Uint8Array[]): boolean {
    return this.#isClosing || this.#write(opcodes.binary, concatBytes(parts));
  }

  /** Like `send`, but sends UTF-8 bytes as a text message. */
  sendText(...parts: readonly Uint8Array[]): boolean {
    return this.#isClosing || this.#write(opcodes.text, concatBytes(parts));
  }

  /** Sends a part of a text message. No other message may be sent before its last part. */
  sendTextFragment(part: Uint8Array, isLast: boolean): boolean {
    const opcode = this.#isSendingFragments ? opcodes.continuation : opcodes.text;
    this.#isSendingFragments = !isLast;
    return this.#isClosing || this.#write(opcode, part, isLast);
  }

  /** Sends a close frame and closes the connection. Earlier messages are still delivered. */
  close(code: number = normalClosure): void {
    if (this.#isClosing) return;
    this.#write(opcodes.close, Uint8Array.of(code >> 8, code & 0xff));
    this.#isClosing = true;
    this.#stream.end();
    // Keep reading, because the client's close arrives only after its remaining data.
    this.#stream.resume();
  }

  pause(): void {
    if (!this.#isClosing) this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  data(bytes: Uint8Array): void {
    if (this.#isClosing) return;
    this.#received.add(bytes);
    while (!this.#isClosing && this.#readFrame());
  }

  drained(): void {
    this.#unread.drained();
    this.#events.drained();
  }

  ended(): void {
    this.#stream.end();
  }

  closed(): void {
    this.#events.closed();
  }

  /** Processes one frame. Returns false if none is complete or the socket is closing. */
  #readFrame(): boolean {
    const { bytes } = this.#received;
    if (bytes.length < 2) return false;
    const [first, second] = [bytes[0]!, bytes[1]!];
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    let length = second & 0x7f;
    let at = 2;
    if (length === 126) {
      if (bytes.length < 4) return false;
      length = view.getUint16(2);
      at = 4;
    } else if (length === 127) {
      if (bytes.length < 10) return false;
      length = Number(view.getBigUint64(2));
      at = 10;
    }
    // Client frames must be masked, and the reserved bits must be 0 because no extension was negotiated.
    if ((second & 0x80) === 0 || (first & 0x70) !== 0) return this.#fail(protocolError);
    if (length > messageBytesMax) return this.#fail(messageTooBig);
    if (bytes.length < at + 4 + length) return false;
    const mask = bytes.subarray(at, at + 4);
    const payload = bytes.slice(at + 4, at + 4 + length);
    for (let i = 0; i < length; i++) payload[i]! ^= mask[i & 3]!;
    this.#received.take(at + 4 + length);
    return this.#handleFrame(first & 0x0f, (first & 0x80) !== 0, payload);
  }

  #handleFrame(opcode: number, isLast: boolean, payload: Uint8Array): boolean {
    switch (opcode) {
      case opcodes.ping:
        if (payload.length > pingBytesMax) return this.#fail(protocolError);
        this.#unread.written(this.#write(opcodes.pong, payload));
        return true;
      case opcodes.pong:
        return true;
      case opcodes.close:
        this.close();
        return false;
      case opcodes.text:
      case opcodes.binary:
      case opcodes.continuation: {
        this.#parts.push(payload);
        const length = this.#parts.reduce((sum, part) => sum + part.length, 0);
        if (length > messageBytesMax || this.#parts.length > fragmentsMax) return this.#fail(messageTooBig);
        if (!isLast) return true;
        const message = concatBytes(this.#parts);
        this.#parts = [];
        this.#events.message(message);
        return true;
      }
      default:
        return this.#fail(protocolError);
    }
  }

  #fail(code: number): false {
    this.close(code);
    return false;
  }

  #write(opcode: number, payload: Uint8Array, isLast = true): boolean {
    const { length } = payload;
    const head = new Uint8Array(length < 126 ? 2 : length < 65_536 ? 4 : 10);
    const view = new DataView(head.buffer);
    head[0] = isLast ? 0x80 | opcode : opcode;
    if (head.length === 2) head[1] = length;
    else if (head.length === 4) {
      head[1] = 126;
      view.setUint16(2, length);
    } else {
      head[1] = 127;
      view.setBigUint64(2, BigInt(length));
    }
    return this.#stream.write(concatBytes([head, payload]));
  }
}
