import { mix } from './state-hash.ts';
import type { LeaseId } from './types.ts';

/** The cells that precede the caller's columns. Rows are stored as row + 1 in them, so that 0 means none. */
const lowCell = 0;
const highCell = 1;
/** The next row of the same bucket, or the next free row. */
const nextCell = 2;
/** The first row of the bucket that has this row's number. */
const bucketCell = 3;
const ownCells = 4;
const pageBits = 7;
const pageRows = 1 << pageBits;

/** Converts between an ID and its two halves. */
const whole = new BigInt64Array(1);
const halves = new Int32Array(whole.buffer);

/**
 * Rows of numbers by lease ID. A Map of a million objects takes over 100 ms to rehash or to collect, so the rows
 * are in typed arrays, and the table uses linear hashing: each new row adds one bucket, and splits one other.
 *
 * A lease keeps its row until it is removed. The row is then reused.
 */
export class LeaseTable {
  readonly #width: number;
  #pages: Float64Array[] = [];
  /** The number of rows, including free ones. It is also the number of buckets. */
  #rowCount = 0;
  #firstFree = -1;
  #size = 0;

  constructor(columnCount: number) {
    this.#width = ownCells + columnCount;
  }

  get size(): number {
    return this.#size;
  }

  /** Returns the row of a lease, or undefined if it has none. */
  find(id: LeaseId): number | undefined {
    if (this.#size === 0) return undefined;
    whole[0] = id;
    const [low, high] = [halves[0]!, halves[1]!];
    let row = this.#cell(this.#bucketOf(low, high), bucketCell) - 1;
    while (row >= 0 && (this.#cell(row, lowCell) !== low || this.#cell(row, highCell) !== high))
      row = this.#cell(row, nextCell) - 1;
    return row < 0 ? undefined : row;
  }

  /** Adds a lease that has no row, and whose ID is not 0. Returns its row, whose columns are 0. */
  add(id: LeaseId): number {
    const row = this.#firstFree < 0 ? this.#grow() : this.#firstFree;
    this.#firstFree = this.#cell(row, nextCell) - 1;
    whole[0] = id;
    this.#setCell(row, lowCell, halves[0]!);
    this.#setCell(row, highCell, halves[1]!);
    this.#link(row);
    this.#size++;
    return row;
  }

  remove(row: number): void {
    let [previous, cell] = [this.#bucketOfRow(row), bucketCell];
    while (this.#cell(previous, cell) !== row + 1)
      [previous, cell] = [this.#cell(previous, cell) - 1, nextCell];
    this.#setCell(previous, cell, this.#cell(row, nextCell));
    for (let each = 0; each < this.#width; each++) if (each !== bucketCell) this.#setCell(row, each, 0);
    this.#setCell(row, nextCell, this.#firstFree + 1);
    this.#firstFree = row;
    if (--this.#size > 0 || this.#pages.length === 1) return;
    [this.#pages, this.#rowCount, this.#firstFree] = [[], 0, -1];
  }

  idOf(row: number): LeaseId {
    halves[0] = this.#cell(row, lowCell);
    halves[1] = this.#cell(row, highCell);
    return whole[0] as LeaseId;
  }

  get(row: number, column: number): number {
    return this.#cell(row, ownCells + column);
  }

  set(row: number, column: number, value: number): void {
    this.#setCell(row, ownCells + column, value);
  }

  /** Iterates over the rows in use. The table may change meanwhile: a lease that stays is visited exactly once. */
  *rows(): Generator<number, void> {
    for (let row = 0; row < this.#rowCount; row++)
      if (this.#cell(row, lowCell) !== 0 || this.#cell(row, highCell) !== 0) yield row;
  }

  /** Appends a row. Its bucket takes over some rows of the bucket whose number lacks its highest bit. */
  #grow(): number {
    const row = this.#rowCount++;
    if (row % pageRows === 0) this.#pages.push(new Float64Array(pageRows * this.#width));
    if (row === 0) return row;
    const split = row - (1 << (31 - Math.clz32(row)));
    let moved = this.#cell(split, bucketCell) - 1;
    this.#setCell(split, bucketCell, 0);
    while (moved >= 0) {
      const next = this.#cell(moved, nextCell) - 1;
      this.#link(moved);
      moved = next;
    }
    return row;
  }

  #link(row: number): void {
    const bucket = this.#bucketOfRow(row);
    this.#setCell(row, nextCell, this.#cell(bucket, bucketCell));
    this.#setCell(bucket, bucketCell, row + 1);
  }

  #bucketOfRow(row: number): number {
    return this.#bucketOf(this.#cell(row, lowCell), this.#cell(row, highCell));
  }

  #bucketOf(low: number, high: number): number {
    const hash = mix(low ^ mix(high));
    const mask = -1 >>> Math.clz32(this.#rowCount);
    return (hash & mask) < this.#rowCount ? hash & mask : hash & (mask >>> 1);
  }

  #cell(row: number, cell: number): number {
    return this.#pages[row >>> pageBits]![(row & (pageRows - 1)) * this.#width + cell]!;
  }

  #setCell(row: number, cell: number, value: number): void {
    this.#pages[row >>> pageBits]![(row & (pageRows - 1)) * this.#width + cell] = value;
  }
}
