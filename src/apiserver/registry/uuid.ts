import type { Random } from '../../platform/random.ts';

const hexDigits = '0123456789abcdef';
const dash = 0x2d;
/** The position of each byte's two hex digits. */
const offsets = [0, 2, 4, 6, 9, 11, 14, 16, 19, 21, 24, 26, 28, 30, 32, 34];
/**
 * A reused buffer. A string built from it in one call is flat, whereas one concatenated from twenty pieces
 * must be flattened on first read.
 */
const codes = Array.from({ length: 36 }, () => dash);

/** Returns a random UUID (RFC 9562 version 4). */
export function uuid(random: Random): string {
  const bytes = random.bytes(offsets.length);
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  for (let i = 0; i < offsets.length; i++) {
    codes[offsets[i]!] = hexDigits.charCodeAt(bytes[i]! >> 4);
    codes[offsets[i]! + 1] = hexDigits.charCodeAt(bytes[i]! & 15);
  }
  return String.fromCharCode(...codes);
}
