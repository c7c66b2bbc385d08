import { assert } from '../../../src/base/assert.ts';
import { UserError } from '../../../src/base/user-error.ts';
import type { RowCount, TraceAccounting } from '../replay/trace.ts';
import { RowError } from './input/row.ts';

/** A line number, or the name of an object in a dump. Generated jobs have no origin. */
export type Origin = number | string | undefined;

/** A file with a larger fraction of invalid rows is rejected, because it probably has another format. */
const invalidShareMax = 0.01;
const examplesMax = 5;
const invalid = 'invalid';

type Counts = Map<string, { readonly reason: string; count: number; readonly examples: string[] }>;

/** Counts what becomes of each row. A reader follows each `countRow` with one of the four outcomes. */
export class Ledger {
  readonly #dropped: Counts = new Map();
  readonly #changed: Counts = new Map();
  /** The changes to the current row, which count only if it is accepted. */
  readonly #changes: string[] = [];
  #rows = 0;
  #accepted = 0;
  #merged = 0;

  countRow(): void {
    this.#rows++;
  }

  /** Notes that the job of the current row differs from what the row states. */
  change(reason: string): void {
    if (!this.#changes.includes(reason)) this.#changes.push(reason);
  }

  accept(origin: Origin): void {
    this.#accepted++;
    while (this.#changes.length > 0) add(this.#changed, this.#changes.shift()!, origin);
  }

  /** Counts a row that belongs to the job of another row. */
  merge(): void {
    this.#merged++;
  }

  drop(reason: string, origin: Origin): void {
    this.#changes.length = 0;
    add(this.#dropped, reason, origin);
  }

  reject(message: string, origin: Origin): void {
    this.drop(invalid, `${describe(origin)}: ${message}`);
  }

  /** Runs the code that accounts for a row, and rejects the row if that throws a RowError. */
  attempt(origin: Origin, read: () => void): void {
    try {
      read();
    } catch (error) {
      if (!(error instanceof RowError)) throw error;
      this.reject(error.message, origin);
    }
  }

  get invalid(): Omit<RowCount, 'reason'> {
    return this.#dropped.get(invalid) ?? { count: 0, examples: [] };
  }

  /** @throws UserError if too many rows are invalid, or none is accepted */
  close(path: string, invalidRows?: 'skip' | 'reject'): Omit<TraceAccounting, 'selected'> {
    const dropped = [...this.#dropped.values()];
    const [rows, accepted, merged] = [this.#rows, this.#accepted, this.#merged];
    const { count, examples } = this.invalid;
    const fail = (cause: string): UserError => new UserError(`cannot use the trace ${path}: ${cause}`);
    const remedy =
      invalidRows === 'reject' && accepted > 0 ? '; to use the other rows, add invalid=skip' : '';
    if (count > invalidShareMax * rows && invalidRows !== 'skip')
      throw fail(`${count} of ${rows} rows are invalid: ${examples.join('; ')}${remedy}`);
    if (rows === 0) throw fail('it has no rows');
    if (accepted === 0) throw fail(`no job is left: ${dropped.map(describeDropped).join('; ')}`);
    const counted = dropped.reduce((sum, each) => sum + each.count, accepted + merged);
    assert(counted === rows, `the reader of ${path} accounted for ${counted} of ${rows} rows`);
    return { rows, accepted, merged, dropped, changed: [...this.#changed.values()] };
  }
}

/** Returns one line for each reason for which rows were dropped or changed. */
export function accountingLines({
  dropped,
  changed,
}: Pick<TraceAccounting, 'dropped' | 'changed'>): readonly string[] {
  return [...dropped.map(describeDropped), ...changed.map((each) => describeCount('changed', 'job', each))];
}

function describeDropped(each: RowCount): string {
  if (each.reason === invalid) return `skipped ${each.count} invalid rows: ${each.examples.join('; ')}`;
  return describeCount('dropped', 'row', each);
}

function describeCount(verb: string, noun: string, { reason, count, examples }: RowCount): string {
  const where =
    examples.length === 0 ? '' : ` (${examples.join(', ')}${count > examples.length ? ', ...' : ''})`;
  return `${verb} ${count} ${noun}${count === 1 ? '' : 's'}: ${reason}${where}`;
}

function add(counts: Counts, reason: string, origin: Origin): void {
  const entry = counts.getOrInsertComputed(reason, () => ({ reason, count: 0, examples: [] }));
  entry.count++;
  if (origin !== undefined && entry.examples.length < examplesMax) entry.examples.push(describe(origin));
}

function describe(origin: Origin): string {
  return typeof origin === 'number' ? `line ${origin}` : (origin ?? '');
}
