/**
 * Definitions shared by the tar reader and writer (POSIX ustar and pax, with the GNU extensions).
 *
 * File names, link targets and extended attributes are arbitrary bytes on Linux. They are held as byte
 * strings, with one character per byte, so that a name that is not UTF-8 stays unchanged.
 */

import { decodeUtf8 } from '../../../base/bytes.ts';
import { byteStringOf, bytesOfByteString } from '../../../base/protobuf.ts';

export const blockBytes = 512;

/** Offset and length of each field of a header block. */
export const headerFields = {
  name: [0, 100],
  mode: [100, 8],
  uid: [108, 8],
  gid: [116, 8],
  size: [124, 12],
  mtime: [136, 12],
  checksum: [148, 8],
  typeFlag: [156, 1],
  linkName: [157, 100],
  magic: [257, 8],
  deviceMajor: [329, 8],
  deviceMinor: [337, 8],
  prefix: [345, 155],
  /** Only in headers of the program star, whose prefix is shorter. */
  starTrailer: [508, 4],
} as const;

export type HeaderField = readonly [offset: number, length: number];

export const xattrKeyPrefix = 'SCHILY.xattr.';

export const typeFlags = {
  file: '0',
  hardlink: '1',
  symlink: '2',
  'character-device': '3',
  'block-device': '4',
  directory: '5',
  fifo: '6',
} as const;

export type TarEntryType = keyof typeof typeFlags;

export interface FileAttributes {
  /** Permission bits, with setuid, setgid and sticky. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Seconds since 1970 in decimal. It is text because a number cannot hold nanoseconds. */
  readonly mtime: string;
  readonly xattrs: readonly (readonly [name: string, value: string])[];
}

/** A run of a file's content: `length` bytes at `archiveOffset`, or zeros (a hole) if that is undefined. */
export interface Extent {
  readonly archiveOffset: number | undefined;
  readonly length: number;
}

/** A request of a tar parser for bytes of its archive. */
export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

/** A parser that performs no I/O, so that it serves both files and memory. It receives each range that it yields. */
export type Parsing<Result> = Generator<ByteRange, Result, Uint8Array>;

export interface TarEntry {
  readonly type: TarEntryType;
  readonly path: string;
  readonly attributes: FileAttributes;
  /** The target of a symbolic or hard link. */
  readonly linkTarget?: string;
  readonly device?: { readonly major: number; readonly minor: number };
  /** The content of a regular file, in order. */
  readonly extents?: readonly Extent[];
}

/** The archive is malformed, or describes a file tree that cannot exist. */
export class InvalidLayerError extends Error {
  override readonly name = 'InvalidLayerError';
}

/** Throws an InvalidLayerError unless an archive of this size contains the range. */
export function requireRange(archiveBytes: number, { offset, length }: ByteRange): void {
  if (offset + length > archiveBytes) throw new InvalidLayerError('the tar archive is truncated');
}

const displayLengthMax = 200;

/** Quotes a byte string for an error message. */
export function displayName(name: string): string {
  return JSON.stringify(decodeUtf8(bytesOfByteString(name.slice(0, displayLengthMax))));
}

/** Returns the number of zeros that follow `length` bytes of data, up to the next block boundary. */
export function paddingOf(length: number): number {
  return (blockBytes - (length % blockBytes)) % blockBytes;
}

/** Returns the sum of a header's bytes, with the checksum field counted as spaces. */
export function computeChecksum(header: Uint8Array | Int8Array): number {
  const [from, length] = headerFields.checksum;
  let sum = 0;
  for (let i = 0; i < blockBytes; i++) sum += i >= from && i < from + length ? 0x20 : header[i]!;
  return sum;
}

/** Parses a non-negative decimal integer. `what` names it in the error. */
export function parseDecimal(text: string, what: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidLayerError(`invalid ${what} ${displayName(text)} in a tar header`);
}

/** Reads a numeric field: octal digits, or base 256 if the top bit is set. A negative value is read as -1. */
export function readNumber(header: Uint8Array, [from, length]: HeaderField): number {
  const bytes = header.subarray(from, from + length);
  const first = bytes[0]!;
  if (first >= 0xc0) return -1;
  if (first >= 0x80) return bytes.subarray(1).reduce((value, byte) => value * 256 + byte, first & 0x3f);
  const digits = byteStringOf(bytes).replaceAll('\0', ' ').trim();
  if (!/^[0-7]*$/.test(digits)) throw new InvalidLayerError('not a tar archive: a header is malformed');
  return digits === '' ? 0 : Number.parseInt(digits, 8);
}
