/**
 * Represents file names that are not UTF-8 as strings, with a lone surrogate for each byte above 0x7f (as in
 * PEP 383).
 *
 * Invariant: `encodePath` returns exactly the bytes that `decodeName` was given, so every listed file can be
 * opened.
 */

import { isUtf8 } from 'node:buffer';

const escapeBase = 0xdc00;
const escapedByte = /([\udc80-\udcff])/u;

export function decodeName(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  return String.fromCodePoint(...Array.from(bytes, (byte) => (byte < 0x80 ? byte : escapeBase + byte)));
}

export function encodePath(path: string): Buffer {
  const parts = path.split(escapedByte);
  return Buffer.concat(
    parts.map((part, i) => (i % 2 === 0 ? Buffer.from(part) : Buffer.of(part.codePointAt(0)! - escapeBase))),
  );
}
