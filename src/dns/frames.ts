import { concatBytes } from '../base/bytes.ts';

/** Prefixes a message with its length, for TCP (RFC 1035 §4.2.2). */
export function framed(message: Uint8Array): Uint8Array {
  return concatBytes([Uint8Array.of(message.length >> 8, message.length & 0xff), message]);
}

/** Splits a TCP stream into messages. It buffers at most one incomplete message, of up to 64 KiB. */
export class FrameReader {
  #rest: Uint8Array = new Uint8Array(0);

  push(bytes: Uint8Array): readonly Uint8Array[] {
    const messages: Uint8Array[] = [];
    let rest = concatBytes([this.#rest, bytes]);
    while (rest.length >= 2) {
      const length = (rest[0]! << 8) | rest[1]!;
      if (rest.length < 2 + length) break;
      messages.push(rest.subarray(2, 2 + length));
      rest = rest.subarray(2 + length);
    }
    this.#rest = rest;
    return messages;
  }
}
