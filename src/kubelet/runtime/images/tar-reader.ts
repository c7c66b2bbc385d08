import { isZero } from '../../../base/bytes.ts';
import { byteStringOf } from '../../../base/protobuf.ts';
import type { ArchiveFile } from './archive-file.ts';
import {
  blockBytes,
  computeChecksum,
  displayName,
  headerFields,
  InvalidLayerError,
  paddingOf,
  parseDecimal,
  readNumber,
  requireRange,
  typeFlags,
  xattrKeyPrefix,
} from './tar-format.ts';
import type {
  ByteRange,
  FileAttributes,
  HeaderField,
  Parsing,
  TarEntry,
  TarEntryType,
} from './tar-format.ts';
import { readOldGnuMap, readPaxMap, sparseExtents } from './tar-sparse.ts';

/** The limit for one pax header or GNU long name, as in Go's archive/tar. */
const extendedHeaderBytesMax = 1024 * 1024;
/** The limit for all pax headers and long names of an archive, because the caller keeps them in memory. */
const extendedHeadersBytesMax = 512 * 1024 * 1024;
/** The largest uid or gid. chown(2) treats 2^32 - 1 as "unchanged". */
const ownerIdMax = 2 ** 32 - 2;

const entryTypes = new Map<string, TarEntryType>([
  ...Object.entries(typeFlags).map(([type, flag]) => [flag, type as TarEntryType] as const),
  // Regular files of old archives, contiguous files, and sparse files of old GNU archives.
  ...['', '7', 'S'].map((flag) => [flag, 'file'] as const),
]);

type PaxRecord = readonly [key: string, value: string];

interface ParsedEntry {
  readonly entry: TarEntry;
  /** Other tar readers may find another name, size or content. */
  readonly isAmbiguous: boolean;
}

/** Lists the entries of an archive without reading file contents. Throws an InvalidLayerError. */
export async function* readTarEntries(archive: ArchiveFile): AsyncGenerator<TarEntry, void, void> {
  const parser = parseTar(archive.sizeBytes);
  for (let step = parser.next(); step.done !== true;) {
    const { value } = step;
    if ('entry' in value) yield value.entry;
    step = 'entry' in value ? parser.next() : parser.next(await archive.read(value.offset, value.length));
  }
}

/** Lists the entries of an archive that is in memory. Throws an InvalidLayerError. */
export function* readTarBytes(archive: Uint8Array): Iterable<ParsedEntry> {
  const parser = parseTar(archive.length);
  for (let step = parser.next(); step.done !== true;) {
    const { value } = step;
    if ('entry' in value) {
      yield value;
      step = parser.next();
    } else {
      requireRange(archive.length, value);
      step = parser.next(archive.subarray(value.offset, value.offset + value.length));
    }
  }
}

function* parseTar(archiveBytes: number): Generator<ByteRange | ParsedEntry, void, Uint8Array> {
  let records: PaxRecord[] = [];
  let extendedFlags = '';
  let extendedBytes = 0;
  // Some image builders omit the end marker and the last padding. containerd accepts that.
  for (let offset = 0; offset < archiveBytes; offset += paddingOf(offset)) {
    const header = yield { offset, length: blockBytes };
    if (isZero(header)) return;
    requireChecksum(header);
    offset += blockBytes;
    const flag = readText(header, headerFields.typeFlag);
    if (['x', 'g', 'L', 'K'].includes(flag)) {
      const size = readSize(header);
      extendedBytes += size;
      if (size > extendedHeaderBytesMax || extendedBytes > extendedHeadersBytesMax) {
        throw new InvalidLayerError('the extended headers of the tar archive are too large');
      }
      const data = yield { offset, length: size };
      offset += size;
      extendedFlags += flag;
      // Global headers (g) are ignored, as in containerd.
      if (flag === 'x') records = records.concat(parsePaxRecords(byteStringOf(data)));
      else if (flag !== 'g') records.push([flag === 'L' ? 'path' : 'linkpath', readText(data, [0, size])]);
      continue;
    }
    const { entry, endOffset } = yield* readEntry(archiveBytes, header, records, offset);
    yield { entry, isAmbiguous: isAmbiguous(entry, header, extendedFlags, records) };
    offset = endOffset;
    records = [];
    extendedFlags = '';
  }
}

/** Tar readers disagree about global and repeated extended headers, sparse files, and the name's prefix outside ustar. */
function isAmbiguous(
  { type }: TarEntry,
  header: Uint8Array,
  extendedFlags: string,
  records: readonly PaxRecord[],
): boolean {
  return (
    !['', 'x', 'L'].includes(extendedFlags) ||
    records.some(([key]) => key === 'size' || key.startsWith('GNU.sparse.')) ||
    readText(header, headerFields.typeFlag) === 'S' ||
    (type !== 'file' && readSize(header) > 0) ||
    readText(header, isUstar(header) ? headerFields.starTrailer : headerFields.prefix) !== ''
  );
}

/**
 * Reads one entry. `offset` is the end of `header`, and `records` are the extended headers that precede it.
 */
function* readEntry(
  archiveBytes: number,
  header: Uint8Array,
  records: readonly PaxRecord[],
  offset: number,
): Parsing<{ readonly entry: TarEntry; readonly endOffset: number }> {
  const pax = new Map(records);
  const path = pax.get('GNU.sparse.name') || pax.get('path') || readName(header);
  const linkTarget = pax.get('linkpath') || readText(header, headerFields.linkName);
  if (path.includes('\0') || linkTarget.includes('\0')) {
    throw new InvalidLayerError(`the name or link target of ${displayName(path)} contains a NUL byte`);
  }
  const flag = readText(header, headerFields.typeFlag);
  const type = flag === '' && path.endsWith('/') ? 'directory' : entryTypes.get(flag);
  if (type === undefined) {
    throw new InvalidLayerError(`${displayName(path)} has the unsupported tar type ${displayName(flag)}`);
  }
  const attributes = readAttributes(header, pax, path);
  if (type === 'character-device' || type === 'block-device') {
    const major = readNumber(header, headerFields.deviceMajor);
    const minor = readNumber(header, headerFields.deviceMinor);
    return { entry: { type, path, attributes, device: { major, minor } }, endOffset: offset };
  }
  // Only regular files have data, whatever the size field of another type contains.
  if (type !== 'file') return { entry: { type, path, attributes, linkTarget }, endOffset: offset };
  const paxSize = pax.get('size');
  const size = paxSize ? parseDecimal(paxSize, 'size') : readSize(header);
  const oldGnuMap = flag === 'S' ? yield* readOldGnuMap(header, offset) : undefined;
  const map = oldGnuMap ?? (yield* readPaxMap(records, offset));
  const dataOffset = oldGnuMap?.dataOffset ?? offset;
  requireRange(archiveBytes, { offset: dataOffset, length: size });
  const endOffset = dataOffset + size;
  const extents =
    map === undefined ? [{ archiveOffset: offset, length: size }] : sparseExtents(map, endOffset);
  return { entry: { type, path, attributes, extents }, endOffset };
}

function readAttributes(header: Uint8Array, pax: ReadonlyMap<string, string>, path: string): FileAttributes {
  const readOwner = (key: 'uid' | 'gid'): number => {
    const text = pax.get(key);
    const id = text ? parseDecimal(text, key) : readNumber(header, headerFields[key]);
    if (id >= 0 && id <= ownerIdMax) return id;
    throw new InvalidLayerError(`the ${key} of ${displayName(path)} is out of range`);
  };
  const mtime = pax.get('mtime') || String(readNumber(header, headerFields.mtime));
  return {
    mode: readNumber(header, headerFields.mode) & 0o7777,
    uid: readOwner('uid'),
    gid: readOwner('gid'),
    // containerd also replaces a time outside the representable range with 1970.
    mtime: /^\d{1,10}(\.\d+)?$/.test(mtime) ? mtime : '0',
    xattrs: [...pax]
      .filter(([key]) => key.startsWith(xattrKeyPrefix))
      .map(([key, value]) => [key.slice(xattrKeyPrefix.length), value]),
  };
}

/** Parses records of the form `LENGTH KEY=VALUE\n`, where LENGTH counts the whole record. */
function parsePaxRecords(text: string): PaxRecord[] {
  const records: PaxRecord[] = [];
  for (let from = 0; from < text.length;) {
    const space = text.indexOf(' ', from);
    const end = from + parseDecimal(text.slice(from, Math.max(from, space)), 'pax record length');
    const equals = text.indexOf('=', space);
    const key = text.slice(space + 1, equals);
    if (equals < 0 || equals >= end || text[end - 1] !== '\n' || key.includes('\0')) {
      throw new InvalidLayerError('invalid pax record in a tar header');
    }
    records.push([key, text.slice(equals + 1, end - 1)]);
    from = end;
  }
  return records;
}

function requireChecksum(header: Uint8Array): void {
  const stored = readNumber(header, headerFields.checksum);
  if (stored === computeChecksum(header)) return;
  // Some old programs sum signed bytes.
  if (stored === computeChecksum(new Int8Array(header))) return;
  throw new InvalidLayerError('not a tar archive: a header has a wrong checksum');
}

function readName(header: Uint8Array): string {
  const name = readText(header, headerFields.name);
  // GNU headers use the space of the prefix for other fields.
  const prefix = isUstar(header) ? readText(header, headerFields.prefix) : '';
  return prefix === '' ? name : `${prefix}/${name}`;
}

function isUstar(header: Uint8Array): boolean {
  return readText(header, headerFields.magic) === 'ustar';
}

function readSize(header: Uint8Array): number {
  const size = readNumber(header, headerFields.size);
  if (size >= 0 && Number.isSafeInteger(size)) return size;
  throw new InvalidLayerError('invalid size in a tar header');
}

/** Reads a field up to its first NUL. */
function readText(header: Uint8Array, [from, length]: HeaderField): string {
  const bytes = header.subarray(from, from + length);
  const end = bytes.indexOf(0);
  return byteStringOf(end < 0 ? bytes : bytes.subarray(0, end));
}
