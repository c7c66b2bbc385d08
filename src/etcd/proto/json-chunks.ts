import { must } from '../../base/assert.ts';
import { concatBytes } from '../../base/bytes.ts';
import { wire } from '../../base/protobuf.ts';
import type { Message } from '../../grpc/message.ts';
import { messageOf, type MessageType } from '../../grpc/message-type.ts';
import { toJson } from './json.ts';

/** The amount of a message that is converted at a time, which takes a few milliseconds. */
export const jsonChunkBytes = 32 * 1024;

/** Converts a whole message to JSON. */
export function jsonText(type: MessageType<object>, message: Message): string {
  const bytes = message instanceof Uint8Array ? message : concatBytes(message.pieces);
  return JSON.stringify(toJson(type, type.decode(bytes)));
}

/**
 * Yields the text of `jsonText` in parts, each from about `chunkBytes` of the message. The message must come
 * from the member's own encoders, which write the elements of a repeated field consecutively.
 */
export function jsonChunks(
  type: MessageType<object>,
  message: Message,
  chunkBytes = jsonChunkBytes,
): Generator<string, void> {
  const pieces = message instanceof Uint8Array ? [message] : message.pieces;
  return convert(type, new PieceReader(pieces), message.length, chunkBytes);
}

/** Converts the message that starts at the reader's position and ends at position `end`. */
function* convert(
  type: MessageType<object>,
  reader: PieceReader,
  end: number,
  chunkBytes: number,
): Generator<string, void> {
  let text = '{';
  let previous: MessageType<object>['fields'][number] | undefined;
  while (reader.position < end) {
    const head = reader.peekField(0);
    const field = must(type.fields.find(({ number }) => number === head.number));
    const nested = messageOf(field);
    const opening = `${previous === undefined ? '' : previous.repeated ? '],' : ','}"${field.protoName}":`;
    const separator = field === previous ? ',' : field.repeated ? `${opening}[` : opening;
    if (nested !== undefined && head.bodyBytes > chunkBytes) {
      reader.take(head.headBytes);
      yield text + separator;
      yield* convert(nested, reader, reader.position + head.bodyBytes, chunkBytes);
    } else {
      let length = head.headBytes + head.bodyBytes;
      while (length < chunkBytes && reader.position + length < end) {
        const next = reader.peekField(length);
        if (next.number !== head.number || next.bodyBytes > chunkBytes) break;
        length += next.headBytes + next.bodyBytes;
      }
      const value = toJson(type, type.decode(reader.take(length)))[field.protoName];
      // JSON omits a zero value, even if it was encoded.
      if (value === undefined) continue;
      const json = JSON.stringify(value);
      yield text + separator + (field.repeated ? json.slice(1, -1) : json);
    }
    text = '';
    previous = field;
  }
  yield `${text}${previous?.repeated === true ? ']' : ''}}`;
}

/** Reads a message that is split into pieces at arbitrary positions. */
class PieceReader {
  /** The number of bytes taken. */
  position = 0;
  readonly #pieces: readonly Uint8Array[];
  /** The piece that has the next byte, and that byte's offset in it. */
  #piece = 0;
  #offset = 0;

  constructor(pieces: readonly Uint8Array[]) {
    this.#pieces = pieces;
  }

  /** Describes the field that starts `distance` bytes ahead. The head of a varint field includes its value. */
  peekField(distance: number): { number: number; headBytes: number; bodyBytes: number } {
    let piece = this.#piece;
    let offset = this.#offset + distance;
    let headBytes = 0;
    const varint = (): number => {
      for (let value = 0, weight = 1; ; weight *= 128) {
        while (offset >= this.#pieces[piece]!.length) offset -= this.#pieces[piece++]!.length;
        const byte = this.#pieces[piece]![offset++]!;
        headBytes++;
        value += (byte & 0x7f) * weight;
        if (byte < 0x80) return value;
      }
    };
    const tag = varint();
    const value = varint();
    return { number: tag >>> 3, headBytes, bodyBytes: (tag & 7) === wire.bytes ? value : 0 };
  }

  take(length: number): Uint8Array {
    const parts: Uint8Array[] = [];
    this.position += length;
    for (let left = length; left > 0;) {
      const piece = this.#pieces[this.#piece]!;
      const part = piece.subarray(this.#offset, this.#offset + left);
      parts.push(part);
      left -= part.length;
      this.#offset += part.length;
      if (this.#offset < piece.length) continue;
      this.#piece++;
      this.#offset = 0;
    }
    return concatBytes(parts);
  }
}
