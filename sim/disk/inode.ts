import { isZero } from '../../src/base/bytes.ts';
import type { FileAccess } from '../../src/platform/files.ts';
import type { RandomStream } from '../core/random-streams.ts';

export const sectorBytes = 512;
const pageBytes = 4096;
/** Pages of a growing file are made so many at once: one, two, four …, up to this. */
const pagesPerSlabMax = 64;
/** Of a new file: every program of the dock is root. */
export const firstAccess: FileAccess = { mode: 0o600, user: 0, group: 0 };
/** Never written to. */
const zeroSector = new Uint8Array(sectorBytes);
const noSlab = new Uint8Array(0);
/** Copies of sectors that nobody holds any more, to be used again: each write of a log needs one until its sync. */
const spareSectors: Uint8Array[] = [];
const spareSectorsMax = 4096;

/**
 * A file's contents: what readers see (the page cache) and, for each sector changed since the last sync, what
 * the platter still holds. Costs are proportional to the bytes written, never to the size of the file.
 */
export class FileInode {
  readonly type = 'file';
  access = firstAccess;
  #sizeBytes = 0;
  /** Content by page; a missing page is zeros. */
  readonly #pages = new Map<number, Uint8Array>();
  /** Pages made ahead: zeros from `#slabUsed` on. */
  #slab: Uint8Array = noSlab;
  #slabUsed = 0;
  /** Old durable content of each dirty sector. */
  #dirty = new Map<number, Uint8Array>();
  #durableSizeBytes = 0;
  /**
   * Sectors a failed sync dropped from the cache's books: no later sync will write them (fsyncgate, 2018) unless
   * they are written to again.
   */
  readonly #forsaken = new Map<number, Uint8Array>();
  /** Sectors of which the platter holds something else than the page cache: the work of misdirected writes. */
  readonly #misplaced = new Map<number, { readonly bytes: Uint8Array; readonly sparesTail: boolean }>();
  #lastWriteOffset = 0;
  #tailOffset = 0;
  #contentsBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get dirtySectorCount(): number {
    return this.#dirty.size;
  }

  /** Ascending in the order in which they became dirty. */
  dirtySectors(): readonly number[] {
    return [...this.#dirty.keys()];
  }

  /** Behind these there are only zeros that were written ahead. */
  get contentsBytes(): number {
    return this.#contentsBytes;
  }

  /** Where the last synced write of contents began: after a crash it may be the last that is there, whatever was written since. */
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

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    this.#remember(offset, end);
    this.#put(offset, bytes);
    if (!isPadding(bytes)) {
      this.#lastWriteOffset = offset;
      this.#contentsBytes = Math.max(this.#contentsBytes, end);
    }
    this.#sizeBytes = Math.max(this.#sizeBytes, end);
  }

  truncate(length: number): void {
    if (length < this.#sizeBytes) {
      this.#remember(length, this.#sizeBytes);
      this.#zero(length, this.#sizeBytes);
    }
    this.#sizeBytes = length;
    this.#tailOffset = Math.min(this.#tailOffset, length);
    this.#lastWriteOffset = Math.min(this.#lastWriteOffset, this.#tailOffset);
    this.#contentsBytes = Math.min(this.#contentsBytes, length);
  }

  /** Everything written so far is durable, except what a failed sync has forsaken. */
  sync(): void {
    for (const old of this.#dirty.values()) {
      if (old !== zeroSector && spareSectors.length < spareSectorsMax) spareSectors.push(old);
    }
    // `clear` would call into the runtime, and make its new table among the old objects.
    this.#dirty = new Map();
    this.#durableSizeBytes = this.#sizeBytes;
    this.#tailOffset = this.#lastWriteOffset;
  }

  /** A failed sync: the kernel marks the pages clean, and they will never reach the platter. */
  forsake(): void {
    for (const [sector, old] of this.#dirty) {
      if (!this.#forsaken.has(sector)) this.#forsaken.set(sector, old);
    }
    this.#dirty = new Map();
  }

  /**
   * Power is lost: each dirty sector keeps its new content with probability `keptProbability`, or falls back to
   * its old one; with `tornProbability` what was being changed in it is garbage. What a write did not touch stands
   * even then: the power-safe overwrite that SQLite and etcd's log rely on. A grown or cut size may or may not have got through.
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
    for (const [sector, old] of this.#forsaken) this.#put(sector * sectorBytes, old);
    if (this.#sizeBytes !== this.#durableSizeBytes && !random.chance(faults.keptProbability)) {
      this.#sizeBytes = this.#durableSizeBytes;
    }
    // Beyond the end there are only zeros, whatever the sectors there went through.
    const lastPage = Math.floor(this.#sizeBytes / pageBytes);
    for (const page of this.#pages.keys()) if (page > lastPage) this.#pages.delete(page);
    this.#zero(this.#sizeBytes, (lastPage + 1) * pageBytes);
    this.#dirty.clear();
    this.#forsaken.clear();
    this.#durableSizeBytes = this.#sizeBytes;
    this.#lastWriteOffset = this.#tailOffset;
    return { lost, torn };
  }

  /**
   * The platter keeps the old contents of a dirty sector although its sync succeeds: the write went elsewhere. With
   * `sparesTail` it is as if nothing had happened while it is part of what was written last.
   *
   * @returns what was written
   */
  misplace(sector: number, sparesTail: boolean): Uint8Array {
    const old = this.#dirty.get(sector)?.slice() ?? zeroSector;
    this.#misplaced.set(sector, { bytes: old, sparesTail });
    return this.#sector(sector);
  }

  /** The platter holds `bytes` in a sector, whatever the page cache shows. */
  receive(sector: number, bytes: Uint8Array, sparesTail: boolean): void {
    this.#misplaced.set(sector, { bytes, sparesTail });
  }

  /** A file of its own with what is durable of this one. */
  copy(): FileInode {
    const copy = new FileInode();
    copy.access = this.access;
    for (const [index, page] of this.#pages) copy.#put(index * pageBytes, page);
    for (const [sector, old] of this.#dirty) copy.#put(sector * sectorBytes, old);
    for (const [sector, old] of this.#forsaken) copy.#put(sector * sectorBytes, old);
    copy.#sizeBytes = this.#durableSizeBytes;
    copy.#durableSizeBytes = this.#durableSizeBytes;
    copy.#tailOffset = Math.min(this.#tailOffset, this.#durableSizeBytes);
    copy.#lastWriteOffset = copy.#tailOffset;
    copy.#contentsBytes = Math.min(this.#contentsBytes, this.#durableSizeBytes);
    return copy;
  }

  /** Rot: the durable content of a byte changes behind everyone's back. */
  flipBit(offset: number, bit: number): void {
    const byte = this.read(offset, 1);
    if (byte.length === 1) this.#put(offset, Uint8Array.of(byte[0]! ^ (1 << bit)));
  }

  #remember(from: number, to: number): void {
    for (let sector = Math.floor(from / sectorBytes); sector * sectorBytes < to; sector++) {
      // What is written again is right again.
      if (this.#misplaced.size > 0) this.#misplaced.delete(sector);
      if (this.#dirty.has(sector)) continue;
      this.#dirty.set(sector, this.#forsaken.get(sector) ?? this.#sector(sector));
      if (this.#forsaken.size > 0) this.#forsaken.delete(sector);
    }
  }

  /** Garbage in the place of every byte that differs from the durable one. */
  #torn(sector: number, old: Uint8Array, random: RandomStream): Uint8Array {
    const written = this.#sector(sector);
    return random.bytes(sectorBytes).map((garbage, i) => (written[i] === old[i] ? old[i]! : garbage));
  }

  /** A copy of a sector; sectors beyond the end share one of zeros. */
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
      // Zeros ahead of a log take no memory.
      if (page === undefined && part[0] === 0 && isZero(part)) continue;
      if (page === undefined) this.#pages.set(index, (page = this.#newPage()));
      page.set(part, within);
    }
  }

  #newPage(): Uint8Array {
    if (this.#slabUsed === this.#slab.length) {
      this.#slab = memoryOutsideTheHeap(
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
 * V8 looks for garbage in the whole heap whenever ArrayBuffers have grown by 64 MB, for they might hang on it. A cluster's disks grow
 * by that in a moment. Shared memory does not count; a browser may have none.
 */
function memoryOutsideTheHeap(bytes: number): Uint8Array {
  return new Uint8Array(
    typeof SharedArrayBuffer === 'undefined' ? new ArrayBuffer(bytes) : new SharedArrayBuffer(bytes),
  );
}

/** Zeros ahead of a log: judged by the beginning, for a write costs enough as it is. */
function isPadding(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length && i < 16; i++) if (bytes[i] !== 0) return false;
  return true;
}
