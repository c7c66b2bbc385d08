/**
 * sim/checks/data checks the histories of the workloads `set` and `register` (sim/live/data).
 *
 * Invariants:
 * - Each written value is unique within a run, across all workloads.
 * - A command ran entirely between its two times, unless it failed. A failed write may take effect at any later time.
 */

export interface DataOperation {
  /** The name of the workload's entry. */
  readonly workload: string;
  readonly type: 'setup' | 'write' | 'read';
  /** As NAMESPACE/NAME. */
  readonly pod: string;
  readonly node: string;
  readonly invokedMillis: number;
  readonly completedMillis: number;
  /** The value that was written, or read from a register. An empty register has none. */
  readonly value?: string;
  /** Why the command did not succeed. */
  readonly error?: string;
  /** The end of what an acknowledged write printed, if anything. */
  readonly output?: string;
  /** For a read of a set: the number of its lines. */
  readonly count?: number;
}

export type Write = DataOperation & { readonly value: string };

export function isWrite(operation: DataOperation): operation is Write {
  return operation.type === 'write';
}

export function isAcknowledged(operation: DataOperation): operation is Write {
  return isWrite(operation) && operation.error === undefined;
}

/** Values start here, so that they fit a 32-bit integer and differ from the small numbers in an application's own data. */
export const firstValue = 100_000_001;

/** The footer of psql and cqlsh, which changes with the data. */
const rowCount = /^\(\d+ rows?\)$/;
const quoted = /^(["'])(.*)\1$/;
const hasContent = /[\p{L}\p{N}]/u;

/** Returns the lines of a read without white space and quotes around them, blank lines, rules and row counts. */
export function linesOf(output: string): readonly string[] {
  return output
    .split('\n')
    .map((line) => line.trim().replace(quoted, '$2'))
    .filter((line) => hasContent.test(line) && !rowCount.test(line));
}
