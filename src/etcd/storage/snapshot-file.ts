import { decodeUtf8, encodeUtf8 } from '../../base/bytes.ts';
import { ProtoReader, ProtoWriter, varintBytes } from '../../base/protobuf.ts';
import type { Backend, BackendReader } from '../../mvcc/backend.ts';
import type { Change } from '../../mvcc/key-index.ts';
import { scanSlice, startOf } from '../../mvcc/sliced-scan.ts';

/**
 * The first line of the file that `etcdctl snapshot save` writes. The format is drydock's own, not etcd's
 * bbolt, and `drydock etcd snapshot restore` reads it:
 * - this magic line
 * - the backend's named values and records as protobuf fields: 1 = { name, value }, 2 = { main, sub, record }
 * - zero padding up to a multiple of 512 bytes
 * - the SHA-256 of the above, which the client appends and checks
 *
 * The padding is needed because etcdctl accepts only a file that is 32 bytes longer than a multiple of 512,
 * like a bbolt file with its hash.
 */
const magic = encodeUtf8('drydock snapshot 1\n');
const alignment = 512;
const valueField = 1;
const recordField = 2;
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
  const values = view.values('');
  for (const [name, value] of values) length += fieldLength(valueLength(name, value));
  view.scan(0, Number.MAX_SAFE_INTEGER, (main, sub, record) => {
    length += fieldLength(recordLength(main, sub, record));
  });
  const padding = (alignment - (length % alignment)) % alignment;
  return { length: length + padding, blobs: blobsOf(view, values, padding, blobBytes) };
}

function* blobsOf(
  view: BackendReader,
  values: ReturnType<BackendReader['values']>,
  padding: number,
  blobBytes: number,
): Generator<Uint8Array> {
  const writer = new ProtoWriter(blobBytes * 2);
  yield magic;
  for (const [name, value] of values) {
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
  if (padding > 0) yield new Uint8Array(padding);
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

/** Reports a file that is not a valid snapshot. */
export class SnapshotFileError extends Error {
  override readonly name = 'SnapshotFileError';
}

/**
 * Loads `file`, without its hash, into an empty backend. Skips the named values for which `keep` returns
 * false.
 */
export function restoreSnapshotFile(
  file: Uint8Array,
  backend: Backend,
  keep: (name: string) => boolean,
): { readonly records: number } {
  if (!magic.every((byte, i) => file[i] === byte)) {
    throw new SnapshotFileError('not a drydock snapshot');
  }
  const reader = new ProtoReader(file, undefined, magic.length);
  let records = 0;
  while (reader.at < file.length && file[reader.at] !== 0) {
    const field = reader.tag();
    const inner = reader.message();
    let main = 0;
    let sub = 0;
    let name = '';
    let content = new Uint8Array(0) as Uint8Array;
    for (let part = inner.tag(); part !== 0; part = inner.tag()) {
      if (field === valueField) {
        if (part === 1) name = decodeUtf8(inner.bytes());
        else content = inner.bytes();
      } else if (part === 1) main = inner.int64();
      else if (part === 2) sub = inner.int64();
      else content = inner.bytes();
    }
    if (field === recordField) {
      backend.put(main, sub, content.slice());
      records++;
      if (records % 1000 === 0) backend.commit();
    } else if (keep(name)) backend.setValue(name, content.slice());
  }
  backend.commit();
  return { records };
}
