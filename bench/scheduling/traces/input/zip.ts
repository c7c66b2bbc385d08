import { readRange, unreadable, type Location } from './files.ts';

/**
 * Reads the central directory of a zip archive (PKWARE's APPNOTE, sections 4.3 and 4.5.3). yauzl cannot
 * replace this: traces are read synchronously, and it rejects an archive with padding at its end.
 */

const endSignature = Buffer.from('PK\x05\x06', 'latin1');
const end64Signature = Buffer.from('PK\x06\x06', 'latin1');
/** The end records, with a comment of the greatest length, fit into this many bytes. */
const tailBytes = 66_000;
const directoryBytesMax = 64 * 2 ** 20;
/** A 32-bit field with this value is stored in the zip64 extra field. */
const seeZip64 = 0xffff_ffff;
const namesShownMax = 8;

interface Entry {
  readonly name: string;
  readonly isEncrypted: boolean;
  readonly method: number;
  readonly storedBytes: number;
  readonly crc: number;
  readonly headerAt: number;
}

/**
 * Returns the byte range of the member that `location` names, or else of the archive's only file.
 * @throws UserError
 */
export function findZipMember(location: Location): {
  start: number;
  end: number;
  isDeflated: boolean;
  crc: number;
} {
  const { file, member } = location;
  try {
    const entries = readDirectory(location);
    const exact = entries.filter(({ name }) => name === member);
    const matches =
      exact.length > 0
        ? exact
        : entries.filter(({ name }) => member === undefined || name.endsWith(`/${member}`));
    const [entry] = matches;
    if (entry === undefined || matches.length > 1) {
      const names = (entry === undefined ? entries : matches).slice(0, namesShownMax).map(({ name }) => name);
      const found = entry === undefined ? `no file ${member ?? 'in it'}` : `${matches.length} files`;
      throw unreadable(
        file,
        `the archive has ${found}; specify ${file}/NAME with one of ${names.join(', ')}`,
      );
    }
    if (entry.isEncrypted || (entry.method !== 0 && entry.method !== 8))
      throw unreadable(file, `${entry.name} is encrypted or not compressed with deflate; extract it first`);
    const header = slice(file, entry.headerAt, 30);
    const start = entry.headerAt + 30 + header.readUInt16LE(26) + header.readUInt16LE(28);
    return { start, end: start + entry.storedBytes, isDeflated: entry.method === 8, crc: entry.crc };
  } catch (error) {
    if (error instanceof RangeError) throw unreadable(file, 'the zip archive is truncated or damaged');
    throw error;
  }
}

/** Lists the files, without directories and the metadata that macOS adds. @throws RangeError if damaged */
function readDirectory({ file, sizeBytes }: Location): readonly Entry[] {
  const tail = slice(file, Math.max(0, sizeBytes - tailBytes), tailBytes);
  const [endAt, end64At] = [tail.lastIndexOf(endSignature), tail.lastIndexOf(end64Signature)];
  if (endAt < 0) throw new RangeError('no end record');
  const isZip64 = tail.readUInt32LE(endAt + 16) === seeZip64;
  const length = isZip64 ? Number(tail.readBigUInt64LE(end64At + 40)) : tail.readUInt32LE(endAt + 12);
  const start = isZip64 ? Number(tail.readBigUInt64LE(end64At + 48)) : tail.readUInt32LE(endAt + 16);
  if (length > directoryBytesMax) throw unreadable(file, 'the archive has too many files; extract it first');
  const directory = slice(file, start, length);
  const entries: Entry[] = [];
  for (let at = 0; at < length;) {
    const nameEnd = at + 46 + directory.readUInt16LE(at + 28);
    const extraEnd = nameEnd + directory.readUInt16LE(at + 30);
    const wide = zip64Values(directory.subarray(nameEnd, extraEnd));
    const [, storedBytes = 0, headerAt = 0] = [24, 20, 42].map((offset) => {
      const value = directory.readUInt32LE(at + offset);
      return value === seeZip64 ? wide.shift() : value;
    });
    entries.push({
      name: directory.toString('utf8', at + 46, nameEnd).replaceAll('\\', '/'),
      isEncrypted: (directory.readUInt16LE(at + 8) & 1) === 1,
      method: directory.readUInt16LE(at + 10),
      crc: directory.readUInt32LE(at + 16),
      storedBytes,
      headerAt,
    });
    at = extraEnd + directory.readUInt16LE(at + 32);
  }
  if (entries.some(({ name }) => name === 'xl/workbook.xml'))
    throw unreadable(file, 'it is an Excel workbook; save the sheet as CSV');
  return entries.filter(({ name }) => !/\/$|^__MACOSX\/|(^|\/)\.DS_Store$/.test(name));
}

function zip64Values(extra: Buffer): number[] {
  for (let at = 0; at + 4 <= extra.length; at += 4 + extra.readUInt16LE(at + 2)) {
    if (extra.readUInt16LE(at) !== 1) continue;
    const length = extra.readUInt16LE(at + 2) >> 3;
    return Array.from({ length }, (_, i) => Number(extra.readBigUInt64LE(at + 4 + 8 * i)));
  }
  return [];
}

function slice(file: string, start: number, length: number): Buffer {
  return Buffer.concat([...readRange(file, start, start + length)]);
}
