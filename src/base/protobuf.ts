/**
 * A sequential reader and writer for the protobuf wire format (protobuf.dev/programming-guides/encoding).
 * They have no schema: a codec reads the fields that it knows and skips the rest.
 */

import { decodeUtf8 } from './bytes.ts';

/** A malformed message. Clients may see the error, so its text matches gogo/protobuf, which etcd uses. */
export class ProtoError extends Error {
  override readonly name = 'ProtoError';
}

/** The names of a message and its fields, for use in errors. */
export interface MessageNames {
  /** The full message name, such as `etcdserverpb.PutRequest`. */
  readonly name: string;
  /** Returns a field's Go name, such as `RangeEnd`. */
  fieldName(number: number): string;
}

const unnamed: MessageNames = { name: 'message', fieldName: String };

/** Wire types. */
export const wire = { varint: 0, fixed64: 1, bytes: 2, fixed32: 5 } as const;
const groupStart = 3;
const groupEnd = 4;

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Reads the fields of one message. Every method throws ProtoError on malformed input. */
export class ProtoReader {
  readonly #bytes: Uint8Array;
  readonly #names: MessageNames;
  readonly #end: number;
  #at: number;
  /** The offset of the last tag, so that errors can re-read it. */
  #tagAt = 0;
  /** The wire type of the field that `tag` has just read. */
  wireType: number = wire.varint;

  constructor(bytes: Uint8Array, names: MessageNames = unnamed, start = 0, end = bytes.length) {
    this.#bytes = bytes;
    this.#names = names;
    this.#at = start;
    this.#end = end;
  }

  get at(): number {
    return this.#at;
  }

  /** The end offset of the message. */
  get end(): number {
    return this.#end;
  }

  /**
   * Reads the next tag, sets `wireType` and returns the field number. Returns 0 at the end of the message.
   */
  tag(): number {
    if (this.#at >= this.#end) return 0;
    this.#tagAt = this.#at;
    const field = this.#tag();
    if (field <= 0 || this.wireType === groupEnd) throw this.#invalidTagError();
    return field;
  }

  /** Reads a tag without validating it. The field number is signed, as in etcd. */
  #tag(): number {
    const start = this.#at;
    const byte = this.#bytes[start]!;
    if (byte < 0x80) {
      this.#at = start + 1;
      this.wireType = byte & 7;
      return byte >>> 3;
    }
    const low = this.#low32();
    this.wireType = low & 7;
    if (this.#at - start < 5) return low >>> 3;
    this.#at = start;
    return (this.#highLow().high << 29) | (low >>> 3);
  }

  #rereadTag(): { readonly field: number; readonly tag: bigint } {
    this.#at = this.#tagAt;
    const { high, low } = this.#highLow();
    const tag = (BigInt(high) << 32n) | BigInt(low);
    return { field: Number(BigInt.asIntN(32, tag >> 3n)), tag };
  }

  #invalidTagError(): ProtoError {
    const name = this.#names.name.slice(this.#names.name.lastIndexOf('.') + 1);
    const { field, tag } = this.#rereadTag();
    // gogo/protobuf prints the whole tag as the "wire type".
    return new ProtoError(
      this.wireType === groupEnd
        ? `proto: ${name}: wiretype end group for non-group`
        : `proto: ${name}: illegal tag ${field} (wire type ${tag})`,
    );
  }

  /** Reads the low 32 bits of an int32, uint32, enum or bool as a signed number. */
  int32(): number {
    this.#expect(wire.varint);
    return this.#low32() | 0;
  }

  uint32(): number {
    this.#expect(wire.varint);
    return this.#low32() >>> 0;
  }

  bool(): boolean {
    this.#expect(wire.varint);
    return this.#varint64() !== 0;
  }

  /** Reads a signed 64-bit integer as a number, which is rounded beyond 2^53. */
  int64(): number {
    this.#expect(wire.varint);
    return this.#varint64();
  }

  /** Reads a signed 64-bit integer exactly: as a number if it is safe, otherwise as a bigint. */
  int64Exact(): number | bigint {
    const start = this.#at;
    const value = this.int64();
    if (Number.isSafeInteger(value)) return value;
    this.#at = start;
    return this.int64Big();
  }

  /** Reads an unsigned 64-bit integer as a bigint. */
  uint64Big(): bigint {
    this.#expect(wire.varint);
    const { high, low } = this.#highLow();
    return (BigInt(high) << 32n) | BigInt(low);
  }

  /** Reads a signed 64-bit integer as a bigint. */
  int64Big(): bigint {
    this.#expect(wire.varint);
    const { high, low } = this.#highLow();
    return (BigInt(high | 0) << 32n) | BigInt(low);
  }

  /** Returns a view of the field's bytes, without copying. */
  bytes(): Uint8Array {
    const end = this.#readLengthDelimited();
    const view = this.#bytes.subarray(this.#at, end);
    this.#at = end;
    return view;
  }

  /** Reads the field as a string with one code unit (0–255) per byte. */
  byteString(): string {
    const end = this.#readLengthDelimited();
    const text = byteStringOf(this.#bytes, this.#at, end);
    this.#at = end;
    return text;
  }

  /** Returns a view of the eight bytes of a fixed64 or double. */
  fixed64Bytes(): Uint8Array {
    this.#expect(wire.fixed64);
    const start = this.#at;
    this.#advance(8);
    return this.#bytes.subarray(start, this.#at);
  }

  /** Reads the field as UTF-8. Invalid sequences become U+FFFD. */
  string(): string {
    const end = this.#readLengthDelimited();
    const start = this.#at;
    this.#at = end;
    // Most strings are short ASCII, for which a view and a TextDecoder cost more than a loop.
    if (end - start <= shortTextMax && isAscii(this.#bytes, start, end)) {
      return byteStringOf(this.#bytes, start, end);
    }
    return decodeUtf8(this.#bytes.subarray(start, end));
  }

  /** Reads the field as UTF-8 and rejects invalid sequences, as Google's protobuf does. */
  strictString(): string {
    const bytes = this.bytes();
    try {
      return strictUtf8.decode(bytes);
    } catch (error) {
      throw new ProtoError('string field contains invalid UTF-8', { cause: error });
    }
  }

  /** Returns a reader for the embedded message in this field. */
  message(names: MessageNames = unnamed): ProtoReader {
    const end = this.#readLengthDelimited();
    const reader = new ProtoReader(this.#bytes, names, this.#at, end);
    this.#at = end;
    return reader;
  }

  /** Reads a packed list of int32s or enums. */
  packedInt32s(): number[] {
    const inner = this.message();
    const list: number[] = [];
    while (inner.#at < inner.#end) list.push(inner.#low32() | 0);
    return list;
  }

  /** Skips the field whose tag was just read. A group (long deprecated) is skipped up to its end tag. */
  skip(): void {
    for (let groups = 0; ;) {
      switch (this.wireType) {
        case wire.varint:
          this.#varint64();
          break;
        case wire.fixed64:
          this.#advance(8);
          break;
        case wire.bytes:
          this.#at = this.#readLengthDelimited();
          break;
        case groupStart:
          groups++;
          break;
        case groupEnd:
          groups--;
          break;
        case wire.fixed32:
          this.#advance(4);
          break;
        default:
          throw new ProtoError(`proto: illegal wireType ${this.wireType}`);
      }
      if (groups === 0) return;
      if (this.#at >= this.#end) throw new ProtoError('unexpected EOF');
      this.#tag();
    }
  }

  #expect(wireType: number): void {
    if (this.wireType === wireType) return;
    const field = this.#names.fieldName(this.#rereadTag().field);
    throw new ProtoError(`proto: wrong wireType = ${this.wireType} for field ${field}`);
  }

  /** Reads the length of a length-delimited field and returns the field's end offset. */
  #readLengthDelimited(): number {
    this.#expect(wire.bytes);
    const length = this.#varint64();
    if (length < 0) throw new ProtoError('proto: negative length found during unmarshaling');
    const end = this.#at + length;
    if (end > this.#end) throw new ProtoError('unexpected EOF');
    return end;
  }

  #advance(count: number): void {
    this.#at += count;
    if (this.#at > this.#end) throw new ProtoError('unexpected EOF');
  }

  /** Reads a varint of any length and returns its low 32 bits. */
  #low32(): number {
    const bytes = this.#bytes;
    let at = this.#at;
    let value = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (at >= this.#end) throw new ProtoError('unexpected EOF');
      const byte = bytes[at++]!;
      if (shift < 32) value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.#at = at;
        return value;
      }
    }
    throw new ProtoError('proto: integer overflow');
  }

  #varint64(): number {
    const bytes = this.#bytes;
    let at = this.#at;
    // Fast path for short varints. Most have at most three bytes.
    let value = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      if (at >= this.#end) throw new ProtoError('unexpected EOF');
      const byte = bytes[at++]!;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.#at = at;
        return value;
      }
    }
    const { high, low } = this.#highLow();
    return (high | 0) * 4_294_967_296 + low;
  }

  /** Reads a varint as two unsigned 32-bit halves. */
  #highLow(): { readonly high: number; readonly low: number } {
    const bytes = this.#bytes;
    let at = this.#at;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (at >= this.#end) throw new ProtoError('unexpected EOF');
      const byte = bytes[at++]!;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high |= bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.#at = at;
        return { high: high >>> 0, low: low >>> 0 };
      }
    }
    throw new ProtoError('proto: integer overflow');
  }
}

/** Up to this length, a loop over the characters is faster than TextEncoder and TextDecoder. */
const shortTextMax = 64;

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at]! >= 0x80) return false;
  return true;
}

const partLengthMax = 128;
/** Reused arguments of `String.fromCharCode`, by their number. */
const codesByLength = Array.from<number[] | undefined>({ length: partLengthMax + 1 });

/** Returns a string with one code unit per byte of `bytes[start, end)`. */
export function byteStringOf(bytes: Uint8Array, start = 0, end = bytes.length): string {
  // A key is usually one part. V8 would have to flatten a concatenation before it reads the characters.
  let text = '';
  for (let at = start; at < end; at += partLengthMax) {
    const length = Math.min(end - at, partLengthMax);
    const codes = (codesByLength[length] ??= Array.from({ length }, () => 0));
    for (let i = 0; i < length; i++) codes[i] = bytes[at + i]!;
    text += String.fromCharCode.apply(null, codes);
  }
  return text;
}

/** Returns the bytes of a string that has one code unit per byte. */
export function bytesOfByteString(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** Returns the varint length of `value`, a non-negative safe integer. */
export function varintBytes(value: number): number {
  let count = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) count++;
  return count;
}

/** Writes a non-negative safe integer as a varint and returns the offset after it. */
export function putVarint(bytes: Uint8Array, at: number, value: number): number {
  let rest = value;
  let next = at;
  while (rest >= 0x8000_0000) {
    bytes[next++] = (rest % 128) | 0x80;
    rest = Math.floor(rest / 128);
  }
  while (rest >= 0x80) {
    bytes[next++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  bytes[next++] = rest;
  return next;
}

const encoder = new TextEncoder();

/**
 * Writes the fields of a message in call order. Zero values are omitted as in proto3, except by the
 * `element…` methods, which write list elements. The writer is reusable: `finish` returns a copy and resets
 * it.
 */
export class ProtoWriter {
  #bytes: Uint8Array;
  #at = 0;

  constructor(capacity = 256) {
    this.#bytes = new Uint8Array(capacity);
  }

  get length(): number {
    return this.#at;
  }

  /**
   * Writes an int32, int64, uint32, uint64 or enum up to 2^53. Negative values use 64-bit two's complement.
   */
  int(field: number, value: number): void {
    if (value !== 0) this.elementInt(field, value);
  }

  elementInt(field: number, value: number): void {
    if (value < 0) {
      this.elementBig(field, BigInt(value));
      return;
    }
    this.#reserve(15);
    this.#at = putVarint(this.#bytes, this.#tag(field, wire.varint), value);
  }

  /** Writes a signed or unsigned 64-bit integer. */
  big(field: number, value: bigint): void {
    if (value !== 0n) this.elementBig(field, value);
  }

  /** Writes a value that `int64Exact` returned. */
  exact(field: number, value: number | bigint): void {
    if (typeof value === 'number') this.int(field, value);
    else this.big(field, value);
  }

  elementBig(field: number, value: bigint): void {
    this.#reserve(15);
    this.#at = this.#tag(field, wire.varint);
    this.#putBig(value);
  }

  #putBig(value: bigint): void {
    for (let rest = BigInt.asUintN(64, value); ; rest >>= 7n) {
      const bits = Number(rest & 0x7fn);
      if (rest < 0x80n) {
        this.#bytes[this.#at++] = bits;
        return;
      }
      this.#bytes[this.#at++] = bits | 0x80;
    }
  }

  /** Writes one integer of a packed list, without a tag. */
  packed(value: bigint): void {
    this.#reserve(10);
    this.#putBig(value);
  }

  bool(field: number, value: boolean): void {
    if (value) this.elementInt(field, 1);
  }

  bytes(field: number, value: Uint8Array): void {
    if (value.length > 0) this.elementBytes(field, value);
  }

  elementBytes(field: number, value: Uint8Array): void {
    this.#reserve(15 + value.length);
    this.#at = putVarint(this.#bytes, this.#tag(field, wire.bytes), value.length);
    this.#bytes.set(value, this.#at);
    this.#at += value.length;
  }

  /** Writes a string that has one code unit per byte. */
  byteString(field: number, value: string): void {
    if (value.length > 0) this.elementByteString(field, value);
  }

  elementByteString(field: number, value: string): void {
    this.#reserve(15 + value.length);
    let at = putVarint(this.#bytes, this.#tag(field, wire.bytes), value.length);
    for (let i = 0; i < value.length; i++) this.#bytes[at++] = value.charCodeAt(i);
    this.#at = at;
  }

  /** Writes a string as UTF-8. */
  string(field: number, value: string): void {
    if (value.length > 0) this.elementString(field, value);
  }

  elementString(field: number, value: string): void {
    if (value.length > shortTextMax || !this.#putShortAscii(field, value)) {
      this.elementBytes(field, encoder.encode(value));
    }
  }

  /** Writes an ASCII string. Returns false and writes nothing if it has any other character. */
  #putShortAscii(field: number, value: string): boolean {
    this.#reserve(15 + value.length);
    let at = putVarint(this.#bytes, this.#tag(field, wire.bytes), value.length);
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code >= 0x80) return false;
      this.#bytes[at++] = code;
    }
    this.#at = at;
    return true;
  }

  /** Writes the eight raw bytes of a double or fixed64. */
  elementFixed64(field: number, value: Uint8Array): void {
    this.#reserve(13);
    this.#at = this.#tag(field, wire.fixed64);
    this.#bytes.set(value, this.#at);
    this.#at += 8;
  }

  /** Writes raw bytes without a tag, such as a prefix before a message. */
  literal(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Writes an embedded message. An empty one is written too, because its presence is significant. */
  message(field: number, write: () => void): void {
    const start = this.begin(field);
    write();
    this.end(start);
  }

  /** Starts an embedded message. Write its fields, then pass the returned offset to `end`. */
  begin(field: number): number {
    this.#reserve(15);
    this.#at = this.#tag(field, wire.bytes) + 1;
    return this.#at;
  }

  end(start: number): void {
    const length = this.#at - start;
    const lengthBytes = varintBytes(length);
    if (lengthBytes > 1) {
      // Only one byte was reserved for the length, so shift the contents.
      this.#reserve(lengthBytes);
      this.#bytes.copyWithin(start + lengthBytes - 1, start, this.#at);
      this.#at += lengthBytes - 1;
    }
    putVarint(this.#bytes, start - 1, length);
  }

  /** Discards everything written so far. */
  clear(): void {
    this.#at = 0;
  }

  /** Writes the tag and length of a field whose contents the caller supplies separately. */
  fieldHeader(field: number, length: number): void {
    this.#reserve(15);
    this.#at = putVarint(this.#bytes, this.#tag(field, wire.bytes), length);
  }

  /** Returns a copy of the message and resets the writer. */
  finish(): Uint8Array {
    const message = this.#bytes.slice(0, this.#at);
    this.#at = 0;
    return message;
  }

  /** Writes a tag and returns the offset after it. The caller must have reserved space. */
  #tag(field: number, wireType: number): number {
    return putVarint(this.#bytes, this.#at, field * 8 + wireType);
  }

  #reserve(count: number): void {
    const needed = this.#at + count;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(needed, this.#bytes.length * 2));
    larger.set(this.#bytes.subarray(0, this.#at));
    this.#bytes = larger;
  }
}
