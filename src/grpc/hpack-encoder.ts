import { Slab } from '../base/slab.ts';
import { staticTable } from './static-table.ts';

/** The first static table index of each name. Entries with the same name are adjacent. */
const named = new Map<string, number>();
for (let index = staticTable.length - 1; index > 0; index--) named.set(staticTable[index]!.name, index);

/** The maximum overhead per string: the field's first octet and a 32-bit length. */
const prefixBytesMax = 7;
/** A reusable buffer that fits typical blocks. */
const scratch = new Uint8Array(2048);
const slab = new Slab(8192);

/**
 * Encodes header fields (alternating names and values, one character per octet) with the static table and
 * unindexed literals (RFC 7541 §6.2.2). Because it uses no dynamic table, a block is stateless: it can be
 * encoded once and sent on any connection, and a decoder can cache it.
 */
export function encodeHeaders(fields: readonly string[]): Uint8Array {
  const bytesMax = fields.reduce((sum, text) => sum + prefixBytesMax + text.length, 0);
  const out = bytesMax <= scratch.length ? scratch : new Uint8Array(bytesMax);
  let at = 0;
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const value = fields[i + 1]!;
    const nameIndex = named.get(name) ?? 0;
    const index = nameIndex === 0 ? undefined : indexOfValue(nameIndex, value);
    if (index !== undefined) {
      at = writeInteger(out, at, 0x80, 7, index);
      continue;
    }
    at = writeInteger(out, at, 0, 4, nameIndex);
    if (nameIndex === 0) at = writeString(out, at, name);
    at = writeString(out, at, value);
  }
  const block = slab.take(at);
  block.set(out.subarray(0, at));
  return block;
}

function indexOfValue(first: number, value: string): number | undefined {
  const { name } = staticTable[first]!;
  for (let index = first; staticTable[index]?.name === name; index++) {
    if (staticTable[index]!.value === value) return index;
  }
  return undefined;
}

/** Writes a prefixed integer (§5.1) and returns the offset after it. */
function writeInteger(
  out: Uint8Array,
  start: number,
  pattern: number,
  prefixBits: number,
  value: number,
): number {
  const mask = (1 << prefixBits) - 1;
  let at = start;
  out[at++] = pattern | Math.min(value, mask);
  if (value < mask) return at;
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) out[at++] = 0x80 | (rest & 0x7f);
  out[at++] = rest;
  return at;
}

/** Writes a string literal (§5.2) and returns the offset after it. */
function writeString(out: Uint8Array, start: number, text: string): number {
  const at = writeInteger(out, start, 0, 7, text.length);
  for (let i = 0; i < text.length; i++) out[at + i] = text.charCodeAt(i);
  return at + text.length;
}
