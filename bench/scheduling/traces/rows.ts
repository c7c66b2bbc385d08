import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

import { parse } from 'csv-parse/sync';

import { UserError } from '../../../src/base/user-error.ts';

/** What makes one row of a trace useless. */
export class RowError extends Error {
  override readonly name = 'RowError';
}

/** The rows of a trace's file that make sense, and a count of the others. */
export interface Rows<T> {
  readonly rows: readonly T[];
  readonly bad: BadRows;
}

export interface BadRows {
  readonly count: number;
  /** The first of them: `line 17: gpu_milli is "x", not a whole number`. */
  readonly examples: readonly string[];
}

/** Rows that are dropped, of all; with more the file is refused, for it is hardly what it is taken for. */
const badShareMax = 0.01;
const examplesMax = 5;

/** A file's text; unpacked if its name ends in .gz. @throws UserError if there is none */
export function readTrace(path: string): string {
  try {
    const bytes = readFileSync(path);
    return (path.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString('utf8');
  } catch (error) {
    throw new UserError(`cannot read the trace ${path}: ${(error as Error).message}`, { cause: error });
  }
}

/** Reads a table with a header, or with these `names` of its columns. @throws UserError if a column is missing, or too many rows are bad */
export function readCsv<T>(
  path: string,
  columns: readonly string[],
  read: (row: CsvRow) => T,
  names?: readonly string[],
): Rows<T> {
  const records = parse(readTrace(path), {
    bom: true,
    columns: names === undefined ? true : [...names],
    info: true,
    relax_column_count: true,
    skip_empty_lines: true,
  }) as unknown as { info: { lines: number }; record: Record<string, string> }[];
  const missing = columns.filter((column) => records[0] !== undefined && !(column in records[0].record));
  if (missing.length > 0) {
    throw new UserError(`${path} has no column ${missing.join(', ')}: is it the table that you mean?`);
  }
  return goodRows(
    path,
    records.map(({ info, record }) => ({ line: info.lines, read: () => read(new CsvRow(record)) })),
  );
}

/** Sorts out the rows whose `read` throws a RowError. @throws UserError if they are too many, or none is left */
export function goodRows<T>(path: string, lines: readonly { line: number; read: () => T }[]): Rows<T> {
  const rows: T[] = [];
  const examples: string[] = [];
  let count = 0;
  for (const { line, read } of lines) {
    try {
      rows.push(read());
    } catch (error) {
      if (!(error instanceof RowError)) throw error;
      count++;
      if (examples.length < examplesMax) examples.push(`line ${line}: ${error.message}`);
    }
  }
  if (rows.length === 0 || count > badShareMax * lines.length) {
    const found =
      count === 0 ? 'it has no rows' : `${count} of ${lines.length} rows are bad, ${examples.join('; ')}`;
    throw new UserError(`cannot use the trace ${path}: ${found}`);
  }
  return { rows, bad: { count, examples } };
}

/** One row by the names of its columns. */
export class CsvRow {
  readonly #cells: Readonly<Record<string, string>>;

  constructor(cells: Readonly<Record<string, string>>) {
    this.#cells = cells;
  }

  /** The names of its columns, in the order of the table. */
  get columns(): readonly string[] {
    return Object.keys(this.#cells);
  }

  has(column: string): boolean {
    return column in this.#cells;
  }

  /** '' if the cell is empty. */
  text(column: string): string {
    const cell = this.#cells[column];
    if (cell === undefined) throw new RowError(`it ends before ${column}`);
    return cell;
  }

  /** 0 or more. @throws RowError for anything else */
  wholeNumber(column: string): number {
    const text = this.text(column);
    // Tables that went through pandas write 12 as 12.0 where another row had no number.
    if (!/^\d+(\.0+)?$/.test(text))
      throw new RowError(`${column} is ${JSON.stringify(text)}, not a whole number`);
    return Number(text);
  }

  /** @throws RowError for what is no finite number */
  number(column: string): number {
    const text = this.text(column);
    const value = text === '' ? NaN : Number(text);
    if (!Number.isFinite(value)) throw new RowError(`${column} is ${JSON.stringify(text)}, not a number`);
    return value;
  }
}
