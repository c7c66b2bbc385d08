import { concatBytes } from '../../../base/bytes.ts';
import { bytesOfByteString } from '../../../base/protobuf.ts';
import type { ArchiveFile } from './archive-file.ts';
import {
  blockBytes,
  computeChecksum,
  headerFields,
  paddingOf,
  typeFlags,
  xattrKeyPrefix,
} from './tar-format.ts';
import type { HeaderField, TarEntry } from './tar-format.ts';

/** The approximate size of the chunks that `writeTar` yields. */
const chunkBytes = 1024 * 1024;
const ustarMagicAndVersion = 'ustar\u000000';

/** Encodes entries as an archive for GNU tar. The contents of regular files are copied from `source`. */
export async function* writeTar(
  entries: Iterable<TarEntry>,
  source: ArchiveFile,
): AsyncGenerator<Uint8Array, void, void> {
  let pending: Uint8Array[] = [];
  let pendingBytes = 0;
  const append = (bytes: Uint8Array): void => {
    pending.push(bytes);
    pendingBytes += bytes.length;
  };
  const takePending = (): Uint8Array => {
    const chunk = concatBytes(pending);
    [pending, pendingBytes] = [[], 0];
    return chunk;
  };
  for (const entry of entries) {
    const { extents = [] } = entry;
    const size = extents.reduce((sum, { length }) => sum + length, 0);
    append(encodeHeaders(entry, size));
    for (const { archiveOffset, length } of extents) {
      for (let done = 0; done < length; done += chunkBytes) {
        const count = Math.min(chunkBytes, length - done);
        append(
          archiveOffset === undefined
            ? new Uint8Array(count)
            : await source.read(archiveOffset + done, count),
        );
        if (pendingBytes >= chunkBytes) yield takePending();
      }
    }
    append(new Uint8Array(paddingOf(size)));
    if (pendingBytes >= chunkBytes) yield takePending();
  }
  append(new Uint8Array(2 * blockBytes));
  yield takePending();
}

function encodeHeaders(
  { type, path, attributes, linkTarget = '', device }: TarEntry,
  size: number,
): Uint8Array {
  const { mode, uid, gid, mtime, xattrs } = attributes;
  const records = [
    ...(mtime.includes('.') ? [encodePaxRecord('mtime', mtime)] : []),
    // GNU tar decodes percent escapes in the names of attributes.
    ...xattrs.map(([name, value]) => encodePaxRecord(xattrKeyPrefix + name.replaceAll('%', '%25'), value)),
  ];
  return concatBytes([
    // GNU long names are raw bytes, whereas tar converts pax names from UTF-8 to the locale's character set.
    ...(path.length > headerFields.name[1] ? encodeExtendedHeader('L', `${path}\0`) : []),
    ...(linkTarget.length > headerFields.linkName[1] ? encodeExtendedHeader('K', `${linkTarget}\0`) : []),
    ...(records.length > 0 ? encodeExtendedHeader('x', records.join('')) : []),
    encodeHeader({
      name: path,
      mode,
      uid,
      gid,
      size,
      mtime: Number.parseInt(mtime, 10),
      typeFlag: typeFlags[type],
      linkName: linkTarget,
      deviceMajor: device?.major ?? 0,
      deviceMinor: device?.minor ?? 0,
    }),
  ]);
}

function encodeExtendedHeader(typeFlag: string, data: string): readonly Uint8Array[] {
  const header = encodeHeader({
    name: 'header',
    mode: 0,
    uid: 0,
    gid: 0,
    size: data.length,
    mtime: 0,
    typeFlag,
  });
  return [header, bytesOfByteString(data), new Uint8Array(paddingOf(data.length))];
}

function encodePaxRecord(key: string, value: string): string {
  const rest = ` ${key}=${value}\n`;
  // The length includes its own digits, and adding them can add one more digit.
  const digits = String(rest.length + String(rest.length).length).length;
  return `${rest.length + digits}${rest}`;
}

function encodeHeader(values: Partial<Record<keyof typeof headerFields, string | number>>): Uint8Array {
  const header = new Uint8Array(blockBytes);
  for (const [field, value] of Object.entries(values)) {
    writeField(header, headerFields[field as keyof typeof headerFields], value);
  }
  writeField(header, headerFields.magic, ustarMagicAndVersion);
  writeField(header, headerFields.checksum, computeChecksum(header));
  return header;
}

/** Text is truncated to the field. A number is written in octal if it fits, and otherwise in base 256. */
function writeField(header: Uint8Array, [from, length]: HeaderField, value: string | number): void {
  if (typeof value === 'string' || value < 8 ** (length - 1)) {
    const text = typeof value === 'string' ? value : value.toString(8).padStart(length - 1, '0');
    for (let i = 0; i < Math.min(length, text.length); i++) header[from + i] = text.charCodeAt(i);
    return;
  }
  header[from] = 0x80;
  for (let i = length - 1, rest = value; i > 0; i--, rest = Math.floor(rest / 256))
    header[from + i] = rest % 256;
}
