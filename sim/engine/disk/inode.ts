import { isZero } from '../../../src/base/bytes.ts';
import type { FileAccess } from '../../../src/platform/files.ts';
import { zeros } from '../../../src/wal/spare-segment.ts';
import type { RandomStream } from '../core/random-streams.ts';

export const sectorBytes = 512;
const pageBytes = 4096;
/** A growing file allocates pages in slabs that double in size up to this many pages. */
const pagesPerSlabMax = 64;
/** Default access of a new file. Every simulated program runs as root. */
export const defaultFileAccess: FileAccess = { mode: 0o600, user: 0, group: 0 };
/** Shared, and never modified. */
const zeroSector = new Uint8Array(sectorBytes);
const noSlab = new Uint8Array(0);
/** Pool of unused sector buffers. Every log write needs one until it is synced. */
const spareSectors: Uint8Array[] = [];
const spareSectorsMax = 4096;

/**
 * A file's contents: the page cache that readers see and, for each sector changed since the last sync, its
 * old durable contents. Cost is proportional to the bytes written, not to the size of the file.
 */
export class FileInode {
  readonly type = 'file';
  access = defaultFileAccess;
  #sizeBytes = 0;
  /** Contents by page number. A missing page is all zeros. */
  readonly #pages = new Map<number, Uint8Array>();
  /** Preallocated pages, unused from `#slabUsed` on. */
  #slab: Uint8Array = noSlab;
  #slabUsed = 0;
  /** The old durable contents of each dirty sector, apart from those in `#padded`. Read it through `#dirty`. */
  #listed = new Map<number, Uint8Array>();
  /** Sectors that were appended as zeros after those in `#listed`. Most are synced before anything needs their list. */
  #padded: { readonly from: number; to: number } | undefined;
  #durableSizeBytes = 0;
  /**
   * Sectors that a failed sync marked clean. No later sync writes them unless they are modified again
   * (fsyncgate, 2018).
   */
  readonly #dropped = new Map<number, Uint8Array>();
  /** Sectors whose durable contents differ from the page cache because of misdirected writes. */
  readonly #misplaced = new Map<number, { readonly bytes: Uint8Array; readonly sparesTail: boolean }>();
  #lastWriteOffset = 0;
  #tailOffset = 0;
  #contentsBytes = 0;

  get #dirty(): Map<number, Uint8Array> {
    if (this.#padded !== undefined) this.#listPadded(this.#padded);
    return this.#listed;
  }

  #listPadded({ from, to }: { readonly from: number; readonly to: number }): void {
    this.#padded = undefined;
    for (let sector = from; sector < to; sector++) this.#listed.getOrInsert(sector, zeroSector);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get dirtySectorCount(): number {
    return this.#dirty.size;
  }

  /** Returns the dirty sectors in the order in which they became dirty. */
  dirtySectors(): readonly number[] {
    return [...this.#dirty.keys()];
  }

  /** Length of the file without trailing preallocated zeros. */
  get contentsBytes(): number {
    return this.#contentsBytes;
  }

  /**
   * Offset of the last synced write other than padding. After a crash, it may be the last write that
   * survives.
   */
  get tailOffset(): number {
    return this.#tailOffset;
  }

  read(offset: number, length: number): Uint8Array {
    const end = Math.min(offset + length, this.#sizeBytes);
    const bytes = new Uint8Array(Math.max(0, end - offset));
    for (let at = offset; at < end;) {
      const within = at % pageBytes;
      const count = Math.min(pageBytes - within, end - at);
      const page = this.#pages.get((at - within) / pageBytes);
      if (page !== undefined) bytes.set(page.subarray(within, within + count), at - offset);
      at += count;
    }
    return bytes;
  }

  /** Like `read`, but returns what the syncs so far have stored, without later or dropped writes. */
  readDurable(offset: number, length: number): Uint8Array {
    const bytes = this.read(offset, Math.min(length, this.#durableSizeBytes - offset));
    if (this.#dirty.size === 0 && this.#dropped.size === 0) return bytes;
    const end = offset + bytes.length;
    for (let start = offset - (offset % sectorBytes); start < end; start += sectorBytes) {
      const old = this.#dirty.get(start / sectorBytes) ?? this.#dropped.get(start / sectorBytes);
      if (old === undefined) continue;
      bytes.set(old.subarray(Math.max(0, offset - start), end - start), Math.max(0, start - offset));
    }
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    if (
      bytes.buffer === zeros.buffer &&
      offset === this.#sizeBytes &&
      this.#dropped.size + this.#misplaced.size === 0
    )
      return this.#appendZeros(end);
    this.#markDirty(offset, end);
    this.#put(offset, bytes);
    if (!isPadding(bytes)) {
      this.#lastWriteOffset = offset;
      this.#contentsBytes = Math.max(this.#contentsBytes, end);
    }
    this.#sizeBytes = Math.max(this.#sizeBytes, end);
  }

  /** Everything beyond the end of the file reads as zeros already, so only the last sector has old contents. */
  #appendZeros(end: number): void {
    const from = Math.ceil(this.#sizeBytes / sectorBytes);
    // If the file ends in unsynced padding, that sector is dirty already.
    if (this.#sizeBytes % sectorBytes !== 0 && this.#padded?.to !== from)
      this.#markDirty(this.#sizeBytes, Math.min(end, from * sectorBytes));
    if (this.#padded !== undefined && this.#padded.to !== from) this.#listPadded(this.#padded);
    (this.#padded ??= { from, to: from }).to = Math.ceil(end / sectorBytes);
    this.#sizeBytes = end;
  }

  truncate(length: number): void {
    if (length < this.#sizeBytes) {
      this.#markDirty(length, this.#sizeBytes);
      this.#zero(length, this.#sizeBytes);
    }
    this.#sizeBytes = length;
    this.#tailOffset = Math.min(this.#tailOffset, length);
    this.#lastWriteOffset = Math.min(this.#lastWriteOffset, this.#tailOffset);
    this.#contentsBytes = Math.min(this.#contentsBytes, length);
  }

  /** Makes all writes durable, except sectors that a failed sync dropped. */
  sync(): void {
    for (const old of this.#listed.values()) {
      if (old !== zeroSector && spareSectors.length < spareSectorsMax) spareSectors.push(old);
    }
    // A new Map is faster than `clear`, which calls into the runtime and allocates its table in the old
    // generation.
    this.#listed = new Map();
    this.#padded = undefined;
    this.#durableSizeBytes = this.#sizeBytes;
    this.#tailOffset = this.#lastWriteOffset;
  }

  /** Simulates a failed sync: the kernel marks the dirty pages clean without writing them. */
  dropDirty(): void {
    for (const [sector, old] of this.#dirty) {
      this.#dropped.getOrInsert(sector, old);
    }
    this.#listed = new Map();
  }

  /**
   * Simulates power loss. With `tornProbability`, a dirty sector's modified bytes become garbage. Otherwise
   * it keeps its new contents with `keptProbability`, or reverts. Bytes that no write touched always survive,
   * which is the powersafe overwrite that SQLite and etcd's WAL rely on. An unsynced size change may or may
   * not survive.
   */
  losePower(
    random: RandomStream,
    faults: { readonly keptProbability: number; readonly tornProbability: number },
  ): { readonly lost: number; readonly torn: number } {
    let lost = 0;
    let torn = 0;
    for (const [sector, old] of this.#dirty) {
      if (random.chance(faults.tornProbability)) {
        this.#put(sector * sectorBytes, this.#torn(sector, old, random));
        torn++;
      } else if (!random.chance(faults.keptProbability)) {
        this.#put(sector * sectorBytes, old);
        lost++;
      }
    }
    for (const [sector, { bytes, sparesTail }] of this.#misplaced) {
      if (!sparesTail || (sector + 1) * sectorBytes <= this.#tailOffset)
        this.#put(sector * sectorBytes, bytes);
    }
    this.#misplaced.clear();
    for (const [sector, old] of this.#dropped) this.#put(sector * sectorBytes, old);
    if (this.#sizeBytes !== this.#durableSizeBytes && !random.chance(faults.keptProbability)) {
      this.#sizeBytes = this.#durableSizeBytes;
    }
    // Everything beyond the end of the file must read as zeros.
    const lastPage = Math.floor(this.#sizeBytes / pageBytes);
    for (const page of this.#pages.keys()) if (page > lastPage) this.#pages.delete(page);
    this.#zero(this.#sizeBytes, (lastPage + 1) * pageBytes);
    this.#dirty.clear();
    this.#dropped.clear();
    this.#durableSizeBytes = this.#sizeBytes;
    this.#lastWriteOffset = this.#tailOffset;
    return { lost, torn };
  }

  /**
   * Makes a dirty sector keep its old durable contents although its sync succeeds, because the write was
   * misdirected. With `sparesTail`, this has no effect while the sector is part of the file's most recent
   * write.
   *
   * @returns the misdirected contents
   */
  misplace(sector: number, sparesTail: boolean): Uint8Array {
    const old = this.#dirty.get(sector)?.slice() ?? zeroSector;
    this.#misplaced.set(sector, { bytes: old, sparesTail });
    return this.#sector(sector);
  }

  /** Overwrites a sector's durable contents without changing the page cache. */
  receive(sector: number, bytes: Uint8Array, sparesTail: boolean): void {
    this.#misplaced.set(sector, { bytes, sparesTail });
  }

  /** Returns an independent copy of the durable contents. */
  copy(): FileInode {
    const copy = new FileInode();
    copy.access = this.access;
    for (const [index, page] of this.#pages) copy.#put(index * pageBytes, page);
    for (const [sector, old] of this.#dirty) copy.#put(sector * sectorBytes, old);
    for (const [sector, old] of this.#dropped) copy.#put(sector * sectorBytes, old);
    copy.#sizeBytes = this.#durableSizeBytes;
    copy.#durableSizeBytes = this.#durableSizeBytes;
    copy.#tailOffset = Math.min(this.#tailOffset, this.#durableSizeBytes);
    copy.#lastWriteOffset = copy.#tailOffset;
    copy.#contentsBytes = Math.min(this.#contentsBytes, this.#durableSizeBytes);
    return copy;
  }

  /** Silently flips one stored bit. */
  flipBit(offset: number, bit: number): void {
    const byte = this.read(offset, 1);
    if (byte.length === 1) this.#put(offset, Uint8Array.of(byte[0]! ^ (1 << bit)));
  }

  /** Silently replaces stored bytes. The file does not grow. */
  overwrite(offset: number, bytes: Uint8Array): void {
    this.#put(offset, bytes.subarray(0, Math.max(0, this.#sizeBytes - offset)));
  }

  #markDirty(from: number, to: number): void {
    for (let sector = Math.floor(from / sectorBytes); sector * sectorBytes < to; sector++) {
      // Rewriting a sector repairs it.
      if (this.#misplaced.size > 0) this.#misplaced.delete(sector);
      if (this.#dirty.has(sector)) continue;
      this.#dirty.set(sector, this.#dropped.get(sector) ?? this.#sector(sector));
      if (this.#dropped.size > 0) this.#dropped.delete(sector);
    }
  }

  /** Returns the sector with garbage in place of every byte that differs from the durable contents. */
  #torn(sector: number, old: Uint8Array, random: RandomStream): Uint8Array {
    const written = this.#sector(sector);
    return random.bytes(sectorBytes).map((garbage, i) => (written[i] === old[i] ? old[i]! : garbage));
  }

  /** Returns a copy of a sector, or the shared zero sector if it was never written. */
  #sector(sector: number): Uint8Array {
    const start = sector * sectorBytes;
    const page = this.#pages.get(Math.floor(start / pageBytes));
    if (page === undefined || start >= this.#sizeBytes) return zeroSector;
    const copy = spareSectors.pop() ?? new Uint8Array(sectorBytes);
    copy.set(page.subarray(start % pageBytes, (start % pageBytes) + sectorBytes));
    return copy;
  }

  #put(offset: number, bytes: Uint8Array): void {
    for (let done = 0; done < bytes.length;) {
      const at = offset + done;
      const within = at % pageBytes;
      const count = Math.min(pageBytes - within, bytes.length - done);
      const index = (at - within) / pageBytes;
      let page = this.#pages.get(index);
      const part = count === bytes.length ? bytes : bytes.subarray(done, done + count);
      done += count;
      // Preallocated zeros need no memory.
      if (page === undefined && part[0] === 0 && isZero(part)) continue;
      if (page === undefined) this.#pages.set(index, (page = this.#newPage()));
      page.set(part, within);
    }
  }

  #newPage(): Uint8Array {
    if (this.#slabUsed === this.#slab.length) {
      this.#slab = allocateOffHeap(
        Math.min(pagesPerSlabMax * pageBytes, Math.max(pageBytes, 2 * this.#slab.length)),
      );
      this.#slabUsed = 0;
    }
    this.#slabUsed += pageBytes;
    return this.#slab.subarray(this.#slabUsed - pageBytes, this.#slabUsed);
  }

  #zero(from: number, to: number): void {
    for (let at = from; at < to;) {
      const within = at % pageBytes;
      const count = Math.min(pageBytes - within, to - at);
      this.#pages.get((at - within) / pageBytes)?.fill(0, within, within + count);
      at += count;
    }
  }
}

/**
 * Allocates shared memory if it is available, which it may not be in a browser. V8 runs a full garbage
 * collection whenever ArrayBuffers have grown by 64 MB, which a cluster's disks do quickly. Shared memory
 * does not count towards that limit.
 */
function allocateOffHeap(bytes: number): Uint8Array {
  return new Uint8Array(
    typeof SharedArrayBuffer === 'undefined' ? new ArrayBuffer(bytes) : new SharedArrayBuffer(bytes),
  );
}

/** Reports whether a write is zero padding. For speed, it inspects only the first 16 bytes. */
function isPadding(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length && i < 16; i++) if (bytes[i] !== 0) return false;
  return true;
}
