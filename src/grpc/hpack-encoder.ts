import { staticTable } from './static-table.ts';

/** The first entry of each name; those of one name follow each other. */
const named = new Map<string, number>();
for (let index = staticTable.length - 1; index > 0; index--) named.set(staticTable[index]!.name, index);

/**
 * Encodes header fields (name, value, name, value, …; one character per octet) with the static table and literals that
 * are not indexed (RFC 7541 §6.2.2). Without a dynamic table a block has no state: it is encoded once and used on every
 * connection, and a decoder recognises its bytes.
 */
export function encodeHeaders(fields: readonly string[]): Uint8Array {
  const out: number[] = [];
  for (let i = 0; i < fields.length; i += 2) {
    const name = fields[i]!;
    const value = fields[i + 1]!;
    const nameIndex = named.get(name) ?? 0;
    const index = nameIndex === 0 ? undefined : indexOfValue(nameIndex, value);
    if (index !== undefined) {
      pushInteger(out, 0x80, 7, index);
      continue;
    }
    pushInteger(out, 0, 4, nameIndex);
    if (nameIndex === 0) pushString(out, name);
    pushString(out, value);
  }
  return new Uint8Array(out);
}

function indexOfValue(first: number, value: string): number | undefined {
  const { name } = staticTable[first]!;
  for (let index = first; staticTable[index]?.name === name; index++) {
    if (staticTable[index]!.value === value) return index;
  }
  return undefined;
}

function pushInteger(out: number[], pattern: number, prefixBits: number, value: number): void {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) {
    out.push(pattern | value);
    return;
  }
  out.push(pattern | mask);
  let rest = value - mask;
  for (; rest >= 0x80; rest >>>= 7) out.push(0x80 | (rest & 0x7f));
  out.push(rest);
}

function pushString(out: number[], text: string): void {
  pushInteger(out, 0, 7, text.length);
  for (let i = 0; i < text.length; i++) out.push(text.charCodeAt(i) & 0xff);
}
