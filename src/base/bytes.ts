const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** A shared empty byte array. */
export const emptyBytes: Uint8Array = new Uint8Array(0);

/** V8 allocates arrays up to this size on its own heap, whereas TextEncoder always calls the allocator. */
const shortBytesMax = 64;

/** Encodes `text` as UTF-8. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > shortBytesMax) return encoder.encode(text);
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0x7f) return encoder.encode(text);
    bytes[i] = unit;
  }
  return bytes;
}

/** Decodes UTF-8. Malformed sequences become U+FFFD. */
export function decodeUtf8(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/**
 * Compares unsigned bytes lexicographically, as etcd orders keys. Returns a negative number, zero or a
 * positive number.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Reports whether both arrays contain the same bytes. */
export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && compareBytes(a, b) === 0);
}

/** Concatenates `parts`. A single part is returned without copying. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  if (parts.length === 1) return parts[0]!;
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = new Uint8Array(length);
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

/** Reads a whole body. Stops reading once more than `bytesMax` bytes have arrived, and returns those. */
export async function readAllBytes(
  body: Uint8Array | AsyncIterable<Uint8Array>,
  bytesMax: number,
): Promise<Uint8Array> {
  if (body instanceof Uint8Array) return body;
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body) {
    chunks.push(chunk);
    length += chunk.length;
    if (length > bytesMax) break;
  }
  return concatBytes(chunks);
}

/** Copies `bytes` if they are a view that would retain a much larger buffer. */
export function compactBytes(bytes: Uint8Array): Uint8Array {
  return bytes.buffer.byteLength > 2 * bytes.length ? bytes.slice() : bytes;
}

/**
 * Reports whether all bytes from `from` on are zero. Checks eight at a time, because preallocated files are
 * large.
 */
export function isZero(bytes: Uint8Array, from = 0): boolean {
  const aligned = Math.min(bytes.length, from + (-(bytes.byteOffset + from) & 7));
  for (let i = from; i < aligned; i++) if (bytes[i] !== 0) return false;
  if (aligned === bytes.length) return true;
  const words = new Float64Array(bytes.buffer, bytes.byteOffset + aligned, (bytes.length - aligned) >> 3);
  // Use `Object.is`, because -0 equals 0 but has a non-zero bit.
  for (let i = 0; i < words.length; i++) if (!Object.is(words[i], 0)) return false;
  for (let i = aligned + words.length * 8; i < bytes.length; i++) if (bytes[i] !== 0) return false;
  return true;
}

/** Writes a non-negative safe integer as eight big-endian bytes. */
export function putUint64(bytes: Uint8Array, at: number, value: number): void {
  const high = Math.floor(value / 2 ** 32);
  for (let i = 0; i < 4; i++) {
    bytes[at + i] = high >>> (24 - 8 * i);
    bytes[at + 4 + i] = value >>> (24 - 8 * i);
  }
}
