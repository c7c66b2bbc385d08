import { concatBytes } from './bytes.ts';

/** A DER-encoded ASN.1 value (X.690 §8.1). */
export interface DerValue {
  readonly tag: number;
  /** The complete encoding, including the tag and length. */
  readonly whole: Uint8Array;
  readonly content: Uint8Array;
}

/**
 * Parses consecutive DER values, such as the content of a SEQUENCE or SET. Returns an empty list for
 * malformed input.
 */
export function derValues(bytes: Uint8Array = new Uint8Array(0)): readonly DerValue[] {
  const values: DerValue[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at + 1] ?? 0;
    const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
    if (lengthBytes > 4) return [];
    let length = first < 0x80 ? first : 0;
    for (let i = 0; i < lengthBytes; i++) length = length * 256 + (bytes[at + 2 + i] ?? 0);
    const start = at + 2 + lengthBytes;
    if (start + length > bytes.length) return [];
    const content = bytes.subarray(start, start + length);
    values.push({ tag: bytes[at]!, whole: bytes.subarray(at, start + length), content });
    at = start + length;
  }
  return values;
}

/** Encodes one DER value of less than 64 KiB. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = concatBytes(parts);
  const { length } = content;
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return concatBytes([Uint8Array.of(tag, ...size), content]);
}
