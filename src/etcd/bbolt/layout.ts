/**
 * This directory reads and writes files of bbolt, the database of etcd. A file is a sequence of pages. The first
 * two are meta pages, and the newer one refers to the root bucket, whose values refer to the other buckets. Each
 * bucket is a B+ tree. A node occupies one page or several consecutive ones. All integers are little-endian.
 * - node: page ID u64, flags u16, element count u16, number of further pages u32, the elements, and their data
 * - branch element: data offset u32, key length u32, child page ID u64
 * - leaf element: flags u32, data offset u32, key length u32, value length u32
 * - bucket: root page ID u64, sequence u64. If the ID is 0, the bucket's only leaf follows inline.
 *
 * A data offset is relative to its element.
 */

export const headerBytes = 16;
export const elementBytes = 16;
export const bucketBytes = 16;
export const pageFlags = { branch: 1, leaf: 2, meta: 4, freelist: 0x10 } as const;
/** The flag of a leaf element whose value is a bucket. */
export const bucketFlag = 1;

export const boltMagic = 0xed0cdaed;
export const boltVersion = 2;
/** The offsets in a meta page. `pages` is the number of pages in use, including free ones. */
export const metaLayout = {
  magic: 16,
  version: 20,
  pageSize: 24,
  root: 32,
  freelist: 48,
  pages: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;

/** Returns the checksum of a meta page, which is the 64-bit FNV-1a hash of its fields. */
export function metaChecksum(page: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(metaLayout.magic, metaLayout.checksum))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

/** Reports whether `head` is the start of a bbolt file, of either byte order. */
export function isBoltFile(head: Uint8Array): boolean {
  if (head.length < metaLayout.version) return false;
  return [true, false].some((isLittle) => viewOf(head).getUint32(metaLayout.magic, isLittle) === boltMagic);
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}
