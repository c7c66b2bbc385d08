import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';

import { parse } from 'csv-parse/sync';

import { UserError } from '../../../src/base/user-error.ts';

/** The reason why one row of a trace is invalid. */
export class RowError extends Error {
  override readonly name = 'RowError';
}

/** The valid rows of a trace file, and a summary of the invalid ones. */
export interface Rows<T> {
  readonly rows: readonly T[];
  readonly bad: BadRows;
}

export interface BadRows {
  readonly count: number;
  /** The first few errors, such as `line 17: gpu_milli is "x", not a whole number`. */
  readonly examples: readonly string[];
}

/** A file with a larger fraction of invalid rows is rejected, because it probably has another format. */
const badShareMax = 0.01;
const examplesMax = 5;

/** Returns a file's text, decompressed if its name ends in .gz. @throws UserError if it cannot be read */
export function readTrace(path: string): string {
  try {
    const bytes = readFileSync(path);
    return (path.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString('utf8');
  } catch (error) {
    throw new UserError(`cannot read the trace ${path}: ${(error as Error).message}`, { cause: error });
  }
}

/**
 * Reads a CSV file. `names` gives the column names of a file without a header.
 * @throws UserError if one of `columns` is missing or too many rows are invalid
 */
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
    throw new UserError(
      `${path} has no column ${missing.join(', ')}: check that the file matches the trace format`,
    );
  }
  return parseRows(
    path,
    records.map(({ info, record }) => ({ line: info.lines, read: () => read(new CsvRow(record)) })),
  );
}

/**
 * Parses rows and skips those whose `read` throws a RowError.
 *
 * @throws UserError if too many are invalid or none is valid
 */
export function parseRows<T>(path: string, lines: readonly { line: number; read: () => T }[]): Rows<T> {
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
      count === 0 ? 'it has no rows' : `${count} of ${lines.length} rows are invalid: ${examples.join('; ')}`;
    throw new UserError(`cannot use the trace ${path}: ${found}`);
  }
  return { rows, bad: { count, examples } };
}

/** A CSV row whose cells are accessed by column name. */
export class CsvRow {
  readonly #cells: Readonly<Record<string, string>>;

  constructor(cells: Readonly<Record<string, string>>) {
    this.#cells = cells;
  }

  /** The column names, in file order. */
  get columns(): readonly string[] {
    return Object.keys(this.#cells);
  }

  has(column: string): boolean {
    return column in this.#cells;
  }

  /** Returns the cell's text, which is '' for an empty cell. */
  text(column: string): string {
    const cell = this.#cells[column];
    if (cell === undefined) throw new RowError(`column ${column} is missing`);
    return cell;
  }

  /** Returns a non-negative integer. @throws RowError for any other value */
  wholeNumber(column: string): number {
    const text = this.text(column);
    // pandas writes 12 as 12.0 if the column has a missing value in another row.
    if (!/^\d+(\.0+)?$/.test(text))
      throw new RowError(`${column} is ${JSON.stringify(text)}, not a whole number`);
    return Number(text);
  }

  /** @throws RowError if the cell is not a finite number */
  number(column: string): number {
    const text = this.text(column);
    const value = text === '' ? NaN : Number(text);
    if (!Number.isFinite(value)) throw new RowError(`${column} is ${JSON.stringify(text)}, not a number`);
    return value;
  }
}
