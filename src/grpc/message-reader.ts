import { emptyBytes } from '../base/bytes.ts';
import { defineLimit } from '../base/limits.ts';

const prefixBytes = 5;
/**
 * The initial buffer size for a multi-frame message. It doubles as data arrives, so a large length prefix
 * alone allocates little.
 */
const firstBodyBytes = defineLimit('grpc.first-body-bytes', 65_536, [1, 256]);

export interface MessageReceiver {
  message(bytes: Uint8Array): void;
  /** Called for a message whose length exceeds the limit. Reading stops. */
  tooLarge(length: number): void;
  /** Called for a message that is flagged as compressed. Reading stops. */
  compressed(): void;
  /**
   * Reserves buffer space for an incomplete message, or releases it if `bytes` is negative. Reading stops if
   * it returns false.
   */
  reserve(bytes: number): boolean;
}

/**
 * Splits a stream's DATA into gRPC's length-prefixed messages. A message that arrives in one piece is passed
 * as a view, without copying.
 */
export class MessageReader {
  readonly #receiver: MessageReceiver;
  readonly #bytesMax: number;
  readonly #prefix = new Uint8Array(prefixBytes);
  #prefixLength = 0;
  #body: Uint8Array | undefined;
  #bodyLength = 0;
  #expected = 0;
  #stopped = false;

  constructor(receiver: MessageReceiver, bytesMax: number) {
    this.#receiver = receiver;
    this.#bytesMax = bytesMax;
  }

  /** Whether a message is partially read. */
  get isMidMessage(): boolean {
    return this.#prefixLength > 0;
  }

  /** Stops reading because the stream has ended. */
  stop(): void {
    this.#stopped = true;
    this.#dropBody();
  }

  read(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length && !this.#stopped) {
      if (this.#prefixLength === 0 && bytes.length - at >= prefixBytes) {
        const length = this.#parsePrefix(bytes, at);
        if (this.#stopped) return;
        if (bytes.length - at - prefixBytes >= length) {
          at += prefixBytes + length;
          this.#receiver.message(bytes.subarray(at - length, at));
          continue;
        }
      }
      at = this.#prefixLength < prefixBytes ? this.#readPrefix(bytes, at) : this.#readBody(bytes, at);
    }
  }

  #readPrefix(bytes: Uint8Array, start: number): number {
    let at = start;
    while (this.#prefixLength < prefixBytes && at < bytes.length)
      this.#prefix[this.#prefixLength++] = bytes[at++]!;
    if (this.#prefixLength < prefixBytes) return at;
    this.#expected = this.#parsePrefix(this.#prefix, 0);
    if (this.#expected === 0 && !this.#stopped) {
      this.#prefixLength = 0;
      this.#receiver.message(emptyBytes);
    }
    return at;
  }

  #readBody(bytes: Uint8Array, at: number): number {
    const take = Math.min(this.#expected - this.#bodyLength, bytes.length - at);
    const needed = this.#bodyLength + take;
    let body = this.#body;
    if (body === undefined || needed > body.length) {
      const size = Math.min(this.#expected, Math.max(firstBodyBytes.value, needed, (body?.length ?? 0) * 2));
      if (!this.#receiver.reserve(size - (body?.length ?? 0))) {
        this.stop();
        return bytes.length;
      }
      const grown = new Uint8Array(size);
      if (body !== undefined) grown.set(body.subarray(0, this.#bodyLength));
      body = grown;
      this.#body = body;
    }
    body.set(bytes.subarray(at, at + take), this.#bodyLength);
    this.#bodyLength = needed;
    if (needed === this.#expected) {
      this.#dropBody();
      this.#bodyLength = 0;
      this.#prefixLength = 0;
      this.#receiver.message(body);
    }
    return at + take;
  }

  #dropBody(): void {
    if (this.#body === undefined) return;
    this.#receiver.reserve(-this.#body.length);
    this.#body = undefined;
  }

  /** Validates a message prefix and returns the message's length. */
  #parsePrefix(bytes: Uint8Array, at: number): number {
    const length =
      bytes[at + 1]! * 0x1000000 + ((bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!);
    if (bytes[at] !== 0) {
      this.#stopped = true;
      this.#receiver.compressed();
    } else if (length > this.#bytesMax) {
      this.#stopped = true;
      this.#receiver.tooLarge(length);
    }
    return length;
  }
}
