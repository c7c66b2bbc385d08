import { must } from '../../base/assert.ts';
import { concatBytes, encodeUtf8 } from '../../base/bytes.ts';
import { ProtoWriter } from '../../base/protobuf.ts';
import {
  boltMagic,
  boltVersion,
  bucketBytes,
  bucketFlag,
  elementBytes,
  headerBytes,
  metaChecksum,
  metaLayout,
  pageFlags,
  viewOf,
} from './layout.ts';

const pageBytes = 4096;
const freelistPage = 2;
/** The two meta pages and the freelist. */
const headPages = 3;
/** A leaf grows by another page if more than this fraction of it would stay unused. */
const unusedFractionMax = 1 / 8;

interface Child {
  readonly key: Uint8Array;
  readonly id: number;
}

/**
 * Writes a bbolt file from sorted entries, in one sequential pass. It builds each tree from the leaves up, and
 * holds one unfinished node per level.
 *
 * The file's head depends on all that follows it. To stream a file, write it twice: once to obtain the head from
 * `finish`, and once for the pages.
 */
export class BoltWriter {
  /** The pages that have not been taken yet. */
  #pages: Uint8Array[] = [];
  #nextId = headPages;
  /** The keys and values of the unfinished leaf, and their lengths. */
  readonly #data = new ProtoWriter(pageBytes);
  #lengths: number[] = [];
  /** The children of the unfinished branch of each level, lowest first. */
  #levels: Child[][] = [];
  readonly #buckets: Child[] = [];

  /** Copies an entry into the current bucket. Keys must ascend. */
  add(key: Uint8Array, value: Uint8Array): void {
    const used = this.#leafBytes;
    const capacity = spanOf(used) * pageBytes;
    const fits = used + elementBytes + key.length + value.length <= capacity;
    if (!fits && capacity - used <= capacity * unusedFractionMax) this.#addChild(0, this.#writeLeaf(0));
    this.#append(key, value);
  }

  /** Makes the entries since the previous call a bucket. Names must ascend. */
  endBucket(name: string): void {
    let node = this.#writeLeaf(0);
    for (const children of this.#levels) node = this.#writeBranch([...children, node]);
    this.#levels = [];
    this.#buckets.push({ key: encodeUtf8(name), id: node.id });
  }

  /** Returns the pages that were completed since the previous call. They follow the head in this order. */
  take(): readonly Uint8Array[] {
    const pages = this.#pages;
    this.#pages = [];
    return pages;
  }

  /** Writes the root bucket, and returns the head and the size of the file. */
  finish(): { readonly head: Uint8Array; readonly bytes: number } {
    for (const { key, id } of this.#buckets) {
      const bucket = new Uint8Array(bucketBytes);
      viewOf(bucket).setBigUint64(0, BigInt(id), true);
      this.#append(key, bucket);
    }
    const root = this.#writeLeaf(bucketFlag).id;
    const pages = this.#nextId;
    const freelist = newNode(freelistPage, pageFlags.freelist, 0, 1);
    const head = concatBytes([metaPage(0, root, pages), metaPage(1, root, pages), freelist]);
    return { head, bytes: pages * pageBytes };
  }

  get #leafBytes(): number {
    return headerBytes + (this.#lengths.length / 2) * elementBytes + this.#data.length;
  }

  #append(key: Uint8Array, value: Uint8Array): void {
    this.#data.literal(key);
    this.#data.literal(value);
    this.#lengths.push(key.length, value.length);
  }

  #addChild(level: number, child: Child): void {
    const children = (this.#levels[level] ??= []);
    children.push(child);
    // The newest child stays, and `endBucket` adds another, because bbolt requires two children of each branch.
    if (children.length > 2 && branchBytes(children) > pageBytes)
      this.#addChild(level + 1, this.#writeBranch(children.splice(0, children.length - 1)));
  }

  #writeLeaf(flags: number): Child {
    const lengths = this.#lengths;
    const count = lengths.length / 2;
    const id = this.#nextId;
    const node = this.#allocate(pageFlags.leaf, count, this.#leafBytes);
    const view = viewOf(node);
    const start = headerBytes + count * elementBytes;
    for (let i = 0, offset = start; i < count; i++) {
      const at = headerBytes + i * elementBytes;
      view.setUint32(at, flags, true);
      view.setUint32(at + 4, offset - at, true);
      view.setUint32(at + 8, lengths[2 * i]!, true);
      view.setUint32(at + 12, lengths[2 * i + 1]!, true);
      offset += lengths[2 * i]! + lengths[2 * i + 1]!;
    }
    node.set(this.#data.finish(), start);
    this.#lengths = [];
    return { key: node.slice(start, start + (lengths[0] ?? 0)), id };
  }

  #writeBranch(children: readonly Child[]): Child {
    const id = this.#nextId;
    const node = this.#allocate(pageFlags.branch, children.length, branchBytes(children));
    const view = viewOf(node);
    let offset = headerBytes + children.length * elementBytes;
    for (const [i, child] of children.entries()) {
      const at = headerBytes + i * elementBytes;
      view.setUint32(at, offset - at, true);
      view.setUint32(at + 4, child.key.length, true);
      view.setBigUint64(at + 8, BigInt(child.id), true);
      node.set(child.key, offset);
      offset += child.key.length;
    }
    return { key: must(children[0]).key, id };
  }

  #allocate(flags: number, count: number, bytes: number): Uint8Array {
    const node = newNode(this.#nextId, flags, count, spanOf(bytes));
    this.#nextId += spanOf(bytes);
    this.#pages.push(node);
    return node;
  }
}

function spanOf(bytes: number): number {
  return Math.ceil(bytes / pageBytes);
}

function branchBytes(children: readonly Child[]): number {
  return children.reduce((sum, { key }) => sum + elementBytes + key.length, headerBytes);
}

function newNode(id: number, flags: number, count: number, span: number): Uint8Array {
  const node = new Uint8Array(span * pageBytes);
  const view = viewOf(node);
  view.setBigUint64(0, BigInt(id), true);
  view.setUint16(8, flags, true);
  view.setUint16(10, count, true);
  view.setUint32(12, span - 1, true);
  return node;
}

/** bbolt writes transaction N to meta page N mod 2, so the page's ID also serves as its transaction. */
function metaPage(id: number, root: number, pages: number): Uint8Array {
  const page = newNode(id, pageFlags.meta, 0, 1);
  const view = viewOf(page);
  view.setUint32(metaLayout.magic, boltMagic, true);
  view.setUint32(metaLayout.version, boltVersion, true);
  view.setUint32(metaLayout.pageSize, pageBytes, true);
  view.setBigUint64(metaLayout.root, BigInt(root), true);
  view.setBigUint64(metaLayout.freelist, BigInt(freelistPage), true);
  view.setBigUint64(metaLayout.pages, BigInt(pages), true);
  view.setBigUint64(metaLayout.transaction, BigInt(id), true);
  view.setBigUint64(metaLayout.checksum, metaChecksum(page), true);
  return page;
}
