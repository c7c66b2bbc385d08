import { encodeUtf8 } from '../../base/bytes.ts';
import { ProtoWriter, varintBytes } from '../../base/protobuf.ts';
import type { BackendReader } from '../../mvcc/backend.ts';
import type { Change } from '../../mvcc/key-index.ts';
import { scanSlice, startOf } from '../../mvcc/sliced-scan.ts';

/**
 * The first line of the file that `etcdctl snapshot save` writes. The format is drydock's own, not etcd's
 * bbolt, and `drydock etcd snapshot restore` reads it:
 * - this magic line
 * - the backend's named values and records as protobuf fields: 1 = { name, value }, 2 = { main, sub, record }
 * - optionally a zero byte and a trailer without zero bytes. Servers store their encrypted keys there
 *   (host/backup/sealed-keys.ts). Readers of formats 1 and 2 take it for padding.
 * - zero padding up to a multiple of 512 bytes
 * - the SHA-256 of the above, which the client appends and checks
 *
 * The padding is needed because etcdctl accepts only a file that is 32 bytes longer than a multiple of 512,
 * like a bbolt file with its hash.
 */
export const magic = encodeUtf8('drydock snapshot 1\n');
const alignment = 512;
export const valueField = 1;
export const recordField = 2;
export const hashBytes = 32;

/**
 * Returns the file's length without its hash, and its content in blobs of about `blobBytes`. The view must
 * stay open until the blobs have been read.
 */
export function readSnapshotFile(
  view: BackendReader,
  blobBytes: number,
): { readonly length: number; readonly blobs: Iterator<Uint8Array> } {
  let length = magic.length;
  for (const [name, value] of view.values('')) length += fieldLength(valueLength(name, value));
  view.scan(0, Number.MAX_SAFE_INTEGER, (main, sub, record) => {
    length += fieldLength(recordLength(main, sub, record));
  });
  const padding = paddingAfter(length);
  function* blobs(): Generator<Uint8Array> {
    yield* readSnapshotBody(view, blobBytes);
    if (padding.length > 0) yield padding;
  }
  return { length: length + padding.length, blobs: blobs() };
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

function valueLength(name: string, value: Uint8Array): number {
  const text = encodeUtf8(name).length;
  return bytesLength(text) + bytesLength(value.length);
}

function recordLength(main: number, sub: number, record: Uint8Array): number {
  return intLength(main) + intLength(sub) + bytesLength(record.length);
}

function fieldLength(length: number): number {
  return 1 + varintBytes(length) + length;
}

function bytesLength(length: number): number {
  return length === 0 ? 0 : fieldLength(length);
}

function intLength(value: number): number {
  return value === 0 ? 0 : 1 + varintBytes(value);
}
