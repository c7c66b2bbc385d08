import { compareBytes } from '../../base/bytes.ts';
import {
  boltMagic,
  boltVersion,
  bucketBytes,
  bucketFlag,
  elementBytes,
  headerBytes,
  isBoltFile,
  metaChecksum,
  metaLayout,
  pageFlags,
  viewOf,
} from './layout.ts';

/** Reports a file that is not a valid bbolt database. */
export class BoltError extends Error {
  override readonly name = 'BoltError';
}

/** A file with random access. */
export interface ByteSource {
  readonly size: number;
  /** Returns exactly `length` bytes, which are not modified later. The range is always within `size`. */
  read(offset: number, length: number): Uint8Array;
}

export interface BoltEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface BoltBucket {
  readonly name: Uint8Array;
  /** Reads the entries in key order. @throws BoltError */
  entries(): Generator<BoltEntry>;
}

const pageBytesMin = 512;
const pageBytesMax = 1024 * 1024;
/** A node holds at most four values that are larger than a page, and etcd limits a value to a few MiB. */
const nodeBytesMax = 1024 * 1024 * 1024;
const depthMax = 32;
/** etcd has ten buckets. */
const bucketsMax = 256;

interface Meta {
  readonly pageBytes: number;
  readonly pages: number;
  readonly root: number;
  readonly transaction: bigint;
}

/** The state of one traversal of a tree. */
interface Walk {
  /** Whether the values are buckets. */
  readonly isRoot: boolean;
  /** A tree cannot have more pages than the file, so this bounds the time and the memory of a traversal. */
  pagesLeft: number;
  previous: Uint8Array | undefined;
  /** The branch key that the next leaf key must not be below. */
  floor: Uint8Array | undefined;
}

/**
 * Reads a bbolt file that may be damaged. It holds only the nodes on the path to the current entry. bbolt has no
 * checksums outside its meta pages, so a changed byte inside a value cannot be detected.
 */
export class BoltReader {
  readonly buckets: readonly BoltBucket[];
  readonly #source: ByteSource;
  readonly #meta: Meta;

  /** @throws BoltError */
  constructor(source: ByteSource) {
    this.#source = source;
    // bbolt falls back to the other meta page if one is invalid, which would silently lose a transaction.
    const first = readMeta(source, 0);
    const second = readMeta(source, first.pageBytes);
    if (first.pageBytes !== second.pageBytes) throw new BoltError('the meta pages have different page sizes');
    this.#meta = first.transaction > second.transaction ? first : second;
    if (source.size < this.bytes) throw new BoltError(`it has ${source.size} of ${this.bytes} bytes`);
    const buckets: BoltBucket[] = [];
    for (const { key, value } of this.#subtree(this.#meta.root, this.#startWalk(true), 0)) {
      if (buckets.length === bucketsMax) throw new BoltError(`it has more than ${bucketsMax} buckets`);
      if (value.length < bucketBytes) throw new BoltError('a bucket has no header');
      buckets.push({ name: key, entries: () => this.#entriesOf(value) });
    }
    this.buckets = buckets;
  }

  /** The size of the database. The file may be longer. */
  get bytes(): number {
    return this.#meta.pages * this.#meta.pageBytes;
  }

  #startWalk(isRoot: boolean): Walk {
    return { isRoot, pagesLeft: this.#meta.pages, previous: undefined, floor: undefined };
  }

  #entriesOf(bucket: Uint8Array): Generator<BoltEntry> {
    const root = uint64(viewOf(bucket), 0);
    const walk = this.#startWalk(false);
    return root === 0
      ? leafEntries(new Node(bucket.subarray(bucketBytes), 'an inline bucket'), walk)
      : this.#subtree(root, walk, 0);
  }

  *#subtree(id: number, walk: Walk, depth: number): Generator<BoltEntry> {
    if (depth > depthMax) throw new BoltError(`a tree is deeper than ${depthMax} levels`);
    const node = this.#readNode(id, walk);
    if (node.count === 0 && (depth > 0 || node.isBranch)) throw node.error('is empty');
    if (!node.isBranch) {
      yield* leafEntries(node, walk);
      return;
    }
    for (let i = 0; i < node.count; i++) {
      const at = headerBytes + i * elementBytes;
      const key = node.take(at + node.uint32(at), node.uint32(at + 4));
      if (walk.previous !== undefined && compareBytes(walk.previous, key) >= 0)
        throw node.error('has a key out of order');
      walk.floor = key;
      yield* this.#subtree(uint64(node.view, at + 8), walk, depth + 1);
    }
  }

  #readNode(id: number, walk: Walk): Node {
    const { pageBytes, pages } = this.#meta;
    if (id < 2 || id >= pages) throw new BoltError(`a tree refers to page ${id} of ${pages}`);
    const first = this.#source.read(id * pageBytes, pageBytes);
    const view = viewOf(first);
    if (uint64(view, 0) !== id) throw new BoltError(`page ${id} has the header of another page`);
    const span = view.getUint32(12, true) + 1;
    if (id + span > pages || span * pageBytes > nodeBytesMax)
      throw new BoltError(`page ${id} has an invalid length`);
    walk.pagesLeft -= span;
    if (walk.pagesLeft < 0) throw new BoltError('a tree uses a page more than once');
    return new Node(span === 1 ? first : this.#source.read(id * pageBytes, span * pageBytes), `page ${id}`);
  }
}

class Node {
  readonly view: DataView;
  readonly count: number;
  readonly isBranch: boolean;
  readonly #bytes: Uint8Array;
  readonly #name: string;
  /** The offset of the next key or value. */
  #next: number;

  constructor(bytes: Uint8Array, name: string) {
    this.#bytes = bytes;
    this.#name = name;
    this.view = viewOf(bytes);
    if (bytes.length < headerBytes) throw this.error('has no header');
    const flags = this.view.getUint16(8, true);
    if (flags !== pageFlags.branch && flags !== pageFlags.leaf) throw this.error('is not a branch or a leaf');
    this.isBranch = flags === pageFlags.branch;
    this.count = this.view.getUint16(10, true);
    this.#next = headerBytes + this.count * elementBytes;
    if (this.#next > bytes.length) throw this.error('has too many elements');
  }

  uint32(offset: number): number {
    return this.view.getUint32(offset, true);
  }

  /** Returns the next key or value. bbolt writes them without gaps, which exposes most damaged counts and lengths. */
  take(offset: number, length: number): Uint8Array {
    if (offset !== this.#next || offset + length > this.#bytes.length)
      throw this.error('has an invalid element');
    this.#next += length;
    return this.#bytes.subarray(offset, this.#next);
  }

  error(problem: string): BoltError {
    return new BoltError(`${this.#name} ${problem}`);
  }
}

function* leafEntries(node: Node, walk: Walk): Generator<BoltEntry> {
  if (node.isBranch) throw node.error('is not a leaf');
  for (let i = 0; i < node.count; i++) {
    const at = headerBytes + i * elementBytes;
    if (node.uint32(at) !== (walk.isRoot ? bucketFlag : 0))
      throw node.error(walk.isRoot ? 'has a value outside a bucket' : 'has a nested bucket');
    const start = at + node.uint32(at + 4);
    const key = node.take(start, node.uint32(at + 8));
    const value = node.take(start + key.length, node.uint32(at + 12));
    if (
      (walk.previous !== undefined && compareBytes(walk.previous, key) >= 0) ||
      (walk.floor !== undefined && compareBytes(walk.floor, key) > 0)
    )
      throw node.error('has a key out of order');
    walk.previous = key;
    walk.floor = undefined;
    yield { key, value };
  }
}

function readMeta(source: ByteSource, offset: number): Meta {
  if (source.size < offset + metaLayout.end) throw new BoltError('it ends within its meta pages');
  const page = source.read(offset, metaLayout.end);
  const view = viewOf(page);
  const isLittleEndian = view.getUint32(metaLayout.magic, true) === boltMagic;
  if (!isLittleEndian && isBoltFile(page))
    throw new BoltError('a big-endian host wrote it, which is not supported');
  if (!isLittleEndian || view.getBigUint64(metaLayout.checksum, true) !== metaChecksum(page))
    throw new BoltError(`the meta page at byte ${offset} is invalid`);
  const version = view.getUint32(metaLayout.version, true);
  if (version !== boltVersion) throw new BoltError(`it has bbolt format ${version}, expected ${boltVersion}`);
  const pageBytes = view.getUint32(metaLayout.pageSize, true);
  if (pageBytes < pageBytesMin || pageBytes > pageBytesMax)
    throw new BoltError(`invalid page size ${pageBytes}`);
  return {
    pageBytes,
    pages: uint64(view, metaLayout.pages),
    root: uint64(view, metaLayout.root),
    transaction: view.getBigUint64(metaLayout.transaction, true),
  };
}

/** Values above 2^53 are rounded, and fail every range check. */
function uint64(view: DataView, offset: number): number {
  return view.getUint32(offset, true) + view.getUint32(offset + 4, true) * 2 ** 32;
}
