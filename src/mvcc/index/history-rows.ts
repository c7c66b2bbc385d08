import { defineLimit } from '../../base/limits.ts';
import { type LeaseId, noLease } from '../types.ts';
import type { Rows } from './key-tree.ts';
import { nodeKeysInitial, nodeKeysMax } from './packed-keys.ts';

/** The cells of every row. The first two are the newest change, and are 0 if the key has none. */
const stampCell = 0;
const subCell = 1;
const createRevisionCell = 2;
const versionCell = 3;
const narrowCells = 4;
/** The additional cells of a wide row. The first two locate the older changes in the leaf's arena. */
const olderStartCell = 4;
const olderCountCell = 5;
const leaseCell = 6;
const digestCell = 7;
const wideCells = 8;

/** Leaves with more older changes than this are not merged, because a merge copies them. */
const mergedChangesMax = defineLimit('mvcc.merged-changes', 4096, [1, 16]);

const noCells = new Float64Array(0);

/**
 * The histories of the keys of one leaf, in typed arrays. A change is a stamp, which is 2 × its main revision
 * plus 1 for a tombstone, and a sub revision. A stamp is never 0. A row is live while its key exists.
 *
 * Each row has its key's newest change. The rows of a leaf are narrow until one of them needs a lease, a
 * digest or older changes.
 *
 * The older changes of a key are consecutive in the leaf's arena, and are followed by zeros into which they
 * can grow. A list without room moves to the unused end of the arena, and the arena is rebuilt when that is
 * exhausted. Adding and dropping a change therefore take amortized constant time.
 */
export class HistoryRows implements Rows<HistoryRows> {
  /** Data that the record cache keeps with the leaf. Both halves of a split leaf inherit it. */
  note: unknown;
  /** Whether the existing keys and their newest changes are the same as when `note` was set. */
  isNoteCurrent = false;
  #count = 0;
  #cells = noCells;
  /** The number of cells per row. */
  #width = narrowCells;
  /** A view of `#cells` for the lease cells, if the leaf has had a lease. */
  #leases: BigInt64Array | undefined;
  /** The arena. `#subs` is undefined while all sub revisions in it are 0. */
  #stamps = noCells;
  #subs: Uint32Array | undefined;
  /** Where the unused end of the arena starts. */
  #arenaEnd = 0;
  /** The number of older changes of all rows. */
  #olderCount = 0;

  /** Returns the number of changes of a row. */
  length(row: number): number {
    return this.#cell(row, stampCell) === 0 ? 0 : 1 + this.#wideCell(row, olderCountCell);
  }

  /** Returns the stamp of change `at`, where 0 is the oldest. */
  stamp(row: number, at: number): number {
    if (at === this.#wideCell(row, olderCountCell)) return this.#cell(row, stampCell);
    return this.#stamps[this.#cell(row, olderStartCell) + at]!;
  }

  sub(row: number, at: number): number {
    if (at === this.#wideCell(row, olderCountCell)) return this.#cell(row, subCell);
    return this.#subs?.[this.#cell(row, olderStartCell) + at] ?? 0;
  }

  /** Returns the index of the last change whose main revision is at most `main`, or -1. */
  search(row: number, main: number): number {
    const bound = main * 2 + 1;
    if (this.#cell(row, stampCell) <= bound) return this.length(row) - 1;
    const start = this.#wideCell(row, olderStartCell);
    let low = 0;
    let high = this.#wideCell(row, olderCountCell);
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#stamps[start + middle]! <= bound) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  createRevision(row: number): number {
    return this.#cell(row, createRevisionCell);
  }

  version(row: number): number {
    return this.#cell(row, versionCell);
  }

  isLive(row: number): boolean {
    return this.#cell(row, versionCell) > 0;
  }

  lease(row: number): LeaseId {
    return this.#leases === undefined ? noLease : (this.#leases[row * wideCells + leaseCell] as LeaseId);
  }

  digest(row: number): number {
    return this.#wideCell(row, digestCell);
  }

  setDigest(row: number, digest: number): void {
    this.#widen();
    this.#cells[row * wideCells + digestCell] = digest;
  }

  /** Adds a row's newest change, with the fields of its record. */
  add(
    row: number,
    stamp: number,
    sub: number,
    createRevision: number,
    version: number,
    lease: LeaseId,
  ): void {
    const previous = this.#cell(row, stampCell);
    if (previous !== 0) this.#addOlder(row, previous, this.#cell(row, subCell));
    if (lease !== noLease) this.#enableLeases();
    const cells = this.#cells;
    const first = row * this.#width;
    cells[first + stampCell] = stamp;
    cells[first + subCell] = sub;
    cells[first + createRevisionCell] = createRevision;
    cells[first + versionCell] = version;
    if (this.#leases !== undefined) this.#leases[first + leaseCell] = lease;
    this.isNoteCurrent = false;
  }

  /** Removes the `count` oldest changes of a row. */
  dropOldest(row: number, count: number): void {
    const first = row * this.#width;
    const dropped = Math.min(count, this.#wideCell(row, olderCountCell));
    if (count > dropped) this.#cells[first + stampCell] = 0;
    if (dropped === 0) return;
    this.#cells[first + olderStartCell]! += dropped;
    this.#cells[first + olderCountCell]! -= dropped;
    this.#olderCount -= dropped;
    this.#shrinkArena();
  }

  countLive(end: number): number {
    let live = 0;
    for (let row = 0; row < end; row++) if (this.isLive(row)) live++;
    return live;
  }

  insert(at: number): void {
    const width = this.#width;
    const count = this.#count;
    this.#reserve(count + 1);
    const cells = this.#cells;
    if (at < count) cells.copyWithin((at + 1) * width, at * width, count * width);
    for (let i = 0; i < width; i++) cells[at * width + i] = 0;
    this.#count++;
  }

  remove(at: number): void {
    const width = this.#width;
    this.#cells.copyWithin(at * width, (at + 1) * width, this.#count * width);
    this.#count--;
  }

  splitOff(from: number): HistoryRows {
    const right = new HistoryRows();
    const width = this.#width;
    // A leaf that starts empty starts narrow.
    if (from < this.#count) right.#width = width;
    right.#reserve(nodeKeysMax);
    if (from === this.#count) return right;
    right.#cells.set(this.#cells.subarray(from * width, this.#count * width));
    if (this.#leases !== undefined) right.#enableLeases();
    right.#count = this.#count - from;
    this.#count = from;
    right.note = this.note;
    this.isNoteCurrent = false;
    for (let row = 0; row < right.#count; row++) right.#olderCount += right.#wideCell(row, olderCountCell);
    this.#olderCount -= right.#olderCount;
    right.#stamps = this.#stamps;
    right.#subs = this.#subs;
    right.#arenaEnd = this.#arenaEnd;
    // The half with more changes keeps the arena, so that a long history is not copied at every split.
    const [smaller, larger] = right.#olderCount < this.#olderCount ? [right, this] : [this, right];
    smaller.#rebuildArena();
    larger.#shrinkArena();
    return right;
  }

  append(right: HistoryRows): boolean {
    if (right.#olderCount + this.#olderCount > mergedChangesMax.value) return false;
    for (let source = 0; source < right.#count; source++) {
      const row = this.#count;
      this.insert(row);
      const [createRevision, version] = [right.createRevision(source), right.version(source)];
      const lease = right.lease(source);
      for (let at = 0; at < right.length(source); at++)
        this.add(row, right.stamp(source, at), right.sub(source, at), createRevision, version, lease);
      if (right.digest(source) !== 0) this.setDigest(row, right.digest(source));
    }
    this.note ??= right.note;
    return true;
  }

  #cell(row: number, cell: number): number {
    return this.#cells[row * this.#width + cell]!;
  }

  /** Returns a cell that only wide rows have, or 0 for a narrow row. */
  #wideCell(row: number, cell: number): number {
    return this.#width === wideCells ? this.#cells[row * wideCells + cell]! : 0;
  }

  #reserve(rows: number): void {
    const old = this.#cells;
    if (rows * this.#width <= old.length) return;
    this.#cells = new Float64Array(Math.max(Math.max(rows, nodeKeysInitial) * this.#width, 2 * old.length));
    this.#cells.set(old);
    if (this.#leases !== undefined) this.#leases = new BigInt64Array(this.#cells.buffer);
  }

  #widen(): void {
    if (this.#width === wideCells) return;
    const narrow = this.#cells;
    const wide = new Float64Array((narrow.length / narrowCells) * wideCells);
    for (let row = 0; row < this.#count; row++) {
      for (let i = 0; i < narrowCells; i++) wide[row * wideCells + i] = narrow[row * narrowCells + i]!;
    }
    this.#cells = wide;
    this.#width = wideCells;
  }

  #enableLeases(): void {
    this.#widen();
    this.#leases ??= new BigInt64Array(this.#cells.buffer);
  }

  #addOlder(row: number, stamp: number, sub: number): void {
    this.#widen();
    const cells = this.#cells;
    const first = row * wideCells;
    const count = cells[first + olderCountCell]!;
    const start = cells[first + olderStartCell]!;
    if (count === 0 || start + count === this.#arenaEnd || this.#stamps[start + count] !== 0) {
      const room = roomFor(count);
      if (this.#arenaEnd + room > this.#stamps.length) this.#rebuildArena(this.#count);
      // A rebuild gives room to every list that is not empty.
      else if (count > 0) this.#moveList(row, this.#stamps, this.#subs);
      if (count === 0) this.#moveList(row, this.#stamps, this.#subs);
    }
    const end = cells[first + olderStartCell]! + count;
    this.#stamps[end] = stamp;
    if (sub > 0) (this.#subs ??= new Uint32Array(this.#stamps.length))[end] = sub;
    cells[first + olderCountCell] = count + 1;
    this.#olderCount++;
  }

  /** Copies a row's older changes from the given arrays to the unused end of the arena, with room to grow. */
  #moveList(row: number, stamps: Float64Array, subs: Uint32Array | undefined): void {
    const first = row * wideCells;
    const start = this.#cells[first + olderStartCell]!;
    const count = this.#cells[first + olderCountCell]!;
    const target = this.#arenaEnd;
    for (let i = 0; i < count; i++) this.#stamps[target + i] = stamps[start + i]!;
    if (subs !== undefined) for (let i = 0; i < count; i++) this.#subs![target + i] = subs[start + i]!;
    this.#cells[first + olderStartCell] = target;
    this.#arenaEnd += roomFor(count);
  }

  #shrinkArena(): void {
    const isSparse = this.#olderCount === 0 || this.#stamps.length > 4 * (this.#olderCount + nodeKeysMax);
    if (isSparse) this.#rebuildArena();
  }

  /** Copies the older changes into a new arena, whose unused end has at least `spare` slots. */
  #rebuildArena(spare = 0): void {
    const stamps = this.#stamps;
    const subs = this.#subs;
    let length = Math.max(spare, this.#olderCount >> 2);
    for (let row = 0; row < this.#count; row++) {
      const count = this.#wideCell(row, olderCountCell);
      if (count > 0) length += roomFor(count);
    }
    this.#stamps = length === 0 ? noCells : new Float64Array(length);
    this.#subs = subs === undefined || this.#olderCount === 0 ? undefined : new Uint32Array(length);
    this.#arenaEnd = 0;
    for (let row = 0; row < this.#count; row++) {
      if (this.#wideCell(row, olderCountCell) > 0) this.#moveList(row, stamps, subs);
    }
  }
}

/** Returns the number of arena slots that a list of `count` changes gets when it moves. */
function roomFor(count: number): number {
  return count + (count >> 1) + 1;
}
