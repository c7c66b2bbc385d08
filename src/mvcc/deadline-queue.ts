import type { LeaseTable } from './lease-table.ts';

/** The columns of a LeaseTable that a queue uses: a row's deadline, and its position in the heap plus 1. */
export interface DeadlineColumns {
  readonly millis: number;
  readonly position: number;
}

/**
 * A binary min-heap of the rows of a LeaseTable, ordered by deadline and then by row. Any row can be moved or
 * removed in O(log n).
 */
export class DeadlineQueue {
  readonly #table: LeaseTable;
  readonly #columns: DeadlineColumns;
  #rows = new Int32Array(16);
  #length = 0;

  constructor(table: LeaseTable, columns: DeadlineColumns) {
    this.#table = table;
    this.#columns = columns;
  }

  millisOf(row: number): number {
    return this.#table.get(row, this.#columns.millis);
  }

  /** Sets the deadline of a row, and adds the row if it is not in the queue. */
  set(row: number, millis: number): void {
    this.#table.set(row, this.#columns.millis, millis);
    const position = this.#positionOf(row);
    if (position < 0 && this.#length === this.#rows.length) {
      const larger = new Int32Array(2 * this.#length);
      larger.set(this.#rows);
      this.#rows = larger;
    }
    this.#place(row, position < 0 ? this.#length++ : position);
  }

  /** Removes a row, if it is in the queue. */
  remove(row: number): void {
    const position = this.#positionOf(row);
    if (position < 0) return;
    const last = this.#rows[--this.#length]!;
    if (last !== row) this.#place(last, position);
    this.#table.set(row, this.#columns.position, 0);
  }

  /** Returns the earliest `countMax` rows that are due at `nowMillis`, in order. They stay in the queue. */
  due(nowMillis: number, countMax: number): number[] {
    const due: number[] = [];
    while (due.length < countMax && this.#length > 0 && this.millisOf(this.#rows[0]!) <= nowMillis) {
      due.push(this.#rows[0]!);
      this.remove(this.#rows[0]!);
    }
    for (const row of due) this.set(row, this.millisOf(row));
    return due;
  }

  /** Stores `row` at the vacant position `start`, or as far above or below it as the order requires. */
  #place(row: number, start: number): void {
    const rows = this.#rows;
    let at = start;
    for (let parent = (at - 1) >> 1; at > 0 && this.#isEarlier(row, rows[parent]!); parent = (at - 1) >> 1) {
      this.#store(rows[parent]!, at);
      at = parent;
    }
    for (let child = 2 * at + 1; child < this.#length; child = 2 * at + 1) {
      if (child + 1 < this.#length && this.#isEarlier(rows[child + 1]!, rows[child]!)) child++;
      if (!this.#isEarlier(rows[child]!, row)) break;
      this.#store(rows[child]!, at);
      at = child;
    }
    this.#store(row, at);
  }

  #positionOf(row: number): number {
    return this.#table.get(row, this.#columns.position) - 1;
  }

  #store(row: number, at: number): void {
    this.#rows[at] = row;
    this.#table.set(row, this.#columns.position, at + 1);
  }

  #isEarlier(a: number, b: number): boolean {
    return (this.millisOf(a) - this.millisOf(b) || a - b) < 0;
  }
}
