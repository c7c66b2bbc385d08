import { Slab } from '../base/slab.ts';
import { staticTable } from './static-table.ts';

/** The first entry of each name; those of one name follow each other. */
const named = new Map<string, number>();
for (let index = staticTable.length - 1; index > 0; index--) named.set(staticTable[index]!.name, index);

/** Before a text: the field's first octet, and a length of 32 bits. */
const prefixBytesMax = 7;
/** Room for a usual block while it is made. */
const scratch = new Uint8Array(2048);
const slab = new Slab(8192);

/**
 * Encodes header fields (name, value, name, value, …; one character per octet) with the static table and literals that
 * are not indexed (RFC 7541 §6.2.2). Without a dynamic table a block has no state: it is encoded once and used on every
 * connection, and a decoder recognises its bytes.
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

/** §5.1. Returns where it ends. */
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

/** §5.2. Returns where it ends. */
function writeString(out: Uint8Array, start: number, text: string): number {
  const at = writeInteger(out, start, 0, 7, text.length);
  for (let i = 0; i < text.length; i++) out[at + i] = text.charCodeAt(i);
  return at + text.length;
}
