/**
 * An operation that can pause. It charges its work to a Budget, and yields whenever that is spent. The driver
 * then lets other work run, refills the budget and resumes the operation. Calling `return` abandons a read
 * and releases what it holds. A write must be resumed until it is complete.
 */
export { finish, type Sliced } from '../base/sliced.ts';

/**
 * The work that is left in the current slice. One unit is the cost of reading an ordinary record, about a
 * microsecond. Results never depend on the size of slices, so members may use different sizes.
 */
export class Budget {
  #left: number;

  constructor(units: number) {
    this.#left = units;
  }

  /** The remaining units. The last piece of work may overdraw the budget, so this can be negative. */
  get left(): number {
    return this.#left;
  }

  get isSpent(): boolean {
    return this.#left <= 0;
  }

  spend(units: number): void {
    this.#left -= units;
  }

  /** Starts a new slice. */
  refill(units: number): void {
    this.#left = units;
  }
}

/** A budget that is never spent, for callers that need not share their thread. */
export const unlimited = new Budget(Infinity);

/** The costs of work other than reading a record, in units of a Budget. */
export const costs = {
  /** Visiting a key in the index. */
  key: 0.25,
  /** Writing a put or a tombstone to the index and the backend. */
  change: 2,
  /** Reading, encoding or tracking one lease. */
  lease: 2,
  /** Comparing and moving one element in a sort. */
  comparison: 0.0625,
  /** Copying, comparing or hashing one byte. */
  byte: 1 / 1024,
} as const;

/** Returns the cost of reading, copying or hashing a record. */
export function recordCost(record: Uint8Array): number {
  return 1 + record.length * costs.byte;
}
