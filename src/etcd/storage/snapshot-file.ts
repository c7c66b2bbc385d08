import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { ProtoWriter } from '../../base/protobuf.ts';
import type { BackendReader } from '../../mvcc/backend.ts';
import type { Change } from '../../mvcc/key-index.ts';
import { scanSlice, startOf } from '../../mvcc/sliced-scan.ts';

/**
 * The first line of the file that `drydock snapshot save` writes. The file consists of:
 * - this magic line, with the oldest version that can read the entries
 * - the backend's named values and records as protobuf fields: 1 = { name, value }, 2 = { main, sub, record }
 * - optionally a zero byte and a trailer without zero bytes. Servers store their encrypted keys there
 *   (host/backup/sealed-keys.ts). Readers of formats 1 and 2 take it for padding.
 * - zero padding up to a multiple of 512 bytes
 * - the SHA-256 of the above
 *
 * As with a bbolt file, the size therefore shows whether the file has its hash.
 */
const magic = encodeUtf8('drydock snapshot 1\n');
const alignment = 512;
export const valueField = 1;
export const recordField = 2;
export const hashBytes = 32;

/** Enough of a file's start to recognize its format. */
export const headBytes = 32;

/** Returns the version in a file's magic line and the length of that line, or undefined if it has none. */
export function readMagic(
  file: Uint8Array,
): { readonly version: number; readonly length: number } | undefined {
  const match = /^drydock snapshot (\d{1,9})\n/.exec(decodeUtf8(file.subarray(0, headBytes)));
  return match === null ? undefined : { version: Number(match[1]), length: match[0].length };
}

/** Returns the padding that follows `length` bytes of content. */
export function paddingAfter(length: number): Uint8Array {
  return new Uint8Array((alignment - (length % alignment)) % alignment);
}

/** Returns the magic line, the values and the records, in blobs of about `blobBytes`. */
export function* readSnapshotBody(view: BackendReader, blobBytes: number): Generator<Uint8Array> {
  const writer = new ProtoWriter(blobBytes * 2);
  yield magic;
  for (const [name, value] of view.values('')) {
    const start = writer.begin(valueField);
    writer.string(1, name);
    writer.bytes(2, value);
    writer.end(start);
    if (writer.length >= blobBytes) yield writer.finish();
  }
  for (let next: Change | undefined = startOf(0); next !== undefined;) {
    next = scanSlice(view, next, Number.MAX_SAFE_INTEGER, blobBytes - writer.length, (main, sub, record) => {
      const before = writer.length;
      const start = writer.begin(recordField);
      writer.int(1, main);
      writer.int(2, sub);
      writer.bytes(3, record);
      writer.end(start);
      return writer.length - before;
    });
    if (writer.length > 0) yield writer.finish();
  }
}
