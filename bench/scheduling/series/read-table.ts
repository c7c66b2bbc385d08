/**
 * Reads one file of series. The names of its columns state the time and the subject of a row, and every other column
 * with numbers is a series. A file is used entirely or rejected, because a missing row would extend the value before it.
 */

import type { SeriesSubject } from '../../../src/scheduler/jobs/queue-policy.ts';
import { parseDate } from '../traces/input/dates.ts';
import { parseDuration } from '../traces/input/durations.ts';
import { findHeader } from '../traces/input/layout.ts';
import { columnKey, isSpreadsheetDate, RowError, type CsvRow, type Notation } from '../traces/input/row.ts';
import { scanTable } from '../traces/input/table.ts';
import { sampleLines } from '../traces/input/text.ts';
import { Ledger } from '../traces/ledger.ts';
import { usageError } from '../traces/options.ts';
import { keyOf, subjectFields } from './subjects.ts';

/** A value takes about 50 bytes while it is read. */
const valuesMax = 5_000_000;

const columnNames = {
  time: ['time', 'timestamp', 'datetime', 'datetime (utc)', 'date'],
  node: ['node', 'instance-type'],
  zone: ['zone', 'availability-zone'],
  pod: ['pod', 'job', 'app', 'service'],
  from: ['from'],
  to: ['to'],
};
export const timeColumns = columnNames.time;
type Roles = Partial<Record<keyof typeof columnNames, string | undefined>>;

/** The values of one column for one subject, in the order of the file. A file without times has -Infinity. */
export interface Track {
  readonly column: string;
  readonly subject: SeriesSubject;
  readonly times: number[];
  readonly values: number[];
}

/** Reads only `wanted`, if it is given. @throws UserError */
export function readSeriesTable(
  path: string,
  wanted: string | undefined,
  notation: Notation,
  warn: (line: string) => void,
): readonly Track[] {
  const fail = (cause: string): Error => usageError(`cannot use the series ${path}: ${cause}`);
  const tracks = new Map<string, Track>();
  /** The first cell of each column that is not a number. */
  const problems = new Map<string, string>();
  let layout: { roles: Roles; columns: readonly string[] } | undefined;
  let valueCount = 0;
  const ledger = new Ledger();
  const sample = sampleLines(path);
  const roleColumns = Object.values(columnNames).flat();
  const marker = (findHeader(sample, [roleColumns]) ? undefined : constantColumnOf(sample)) ?? roleColumns;
  const required = [marker, ...(wanted === undefined ? [] : [wanted])];
  scanTable(path, { required, notation }, ledger, (row) => {
    const { roles, columns } = (layout ??= layoutOf(row, wanted, fail));
    const millis = roles.time === undefined ? -Infinity : timeOf(row, roles.time);
    if (
      valueCount === 0 &&
      notation.timeUnit === undefined &&
      isSpreadsheetDate(Number(roles.time && row.text(roles.time)))
    )
      throw fail('its times may be seconds, or the days of a spreadsheet: write dates, or add time-unit=s');
    const subject = subjectOf(row, roles);
    for (const column of columns.filter((each) => row.hasValue(each))) {
      if (++valueCount > valuesMax) throw fail(`it has more than ${valuesMax} values: use longer intervals`);
      try {
        const value = valueOf(row, column);
        const key = `${column}\n${keyOf(subject)}`;
        tracks
          .getOrInsertComputed(key, () => ({ column, subject, times: [], values: [] }))
          .times.push(millis);
        tracks.get(key)!.values.push(value);
      } catch (error) {
        if (!(error instanceof RowError)) throw error;
        if (!problems.has(column)) problems.set(column, `line ${row.line}: ${error.message}`);
      }
    }
  });
  if (ledger.invalid.count > 0) throw fail(ledger.invalid.examples.join('; '));
  if (tracks.size === 0) throw fail(problems.values().next().value ?? 'it has no column with values');
  for (const { column } of tracks.values()) if (problems.has(column)) throw fail(problems.get(column)!);
  for (const problem of problems.values()) warn(`${path}: ignored a column without numbers: ${problem}`);
  return [...tracks.values()];
}

/** Returns a column of a file that is a header and one row of numbers, and so needs neither a time nor a subject. */
function constantColumnOf(sample: readonly string[]): string | undefined {
  const lines = sample.filter((line) => !/^\s*(?:#|$)/.test(line));
  const first = lines.findIndex((line) => /^[\s",;|]*(?:[-+.]?\d|true|false)/i.test(line));
  return first === lines.length - 1 ? /[^\s",;|][^\t",;|]*/.exec(lines[first - 1] ?? '')?.[0] : undefined;
}

function layoutOf(
  row: CsvRow,
  wanted: string | undefined,
  fail: (cause: string) => Error,
): { roles: Roles; columns: readonly string[] } {
  const roles: Roles = {};
  for (const [role, names] of Object.entries(columnNames)) {
    const [found, other] = row.columns.filter((column) => names.map(columnKey).includes(columnKey(column)));
    if (other !== undefined) throw fail(`both ${found} and ${other} state the ${role}: keep one column`);
    roles[role as keyof Roles] = found;
  }
  const used = Object.values(roles);
  // Grid operators name the ends of an interval like this.
  if (roles.time === undefined && roles.from !== undefined && parseDate(row.text(roles.from), () => 'dmy'))
    Object.assign(roles, { time: roles.from, from: undefined, to: undefined });
  const columns = row.columns.filter((column) => column !== '' && !used.includes(column));
  return { roles, columns: wanted === undefined ? columns : [wanted] };
}

function timeOf(row: CsvRow, column: string): number {
  const isDuration = !Number.isNaN(parseDuration(row.text(column), () => 's'));
  return isDuration ? row.durationMillis(column) : row.timeMillis(column);
}

function subjectOf(row: CsvRow, roles: Roles): SeriesSubject {
  const subject: Roles = {};
  for (const field of subjectFields)
    if (roles[field] !== undefined && row.text(roles[field]) !== '') subject[field] = row.text(roles[field]);
  if (isSubject(subject)) return subject;
  throw new RowError(`the subject is ${keyOf(subject)}, not a node, a zone, a pod, or both from and to`);
}

/** Reports whether the fields name one kind of subject. A node may come with its zone. */
export function isSubject({ node, zone, pod, from, to }: SeriesSubject): boolean {
  const kinds = [node ?? zone, pod, from].filter((name) => name !== undefined);
  return kinds.length <= 1 && (from === undefined) === (to === undefined);
}

function valueOf(row: CsvRow, column: string): number {
  const truth = ['false', 'true'].indexOf(row.text(column).toLowerCase());
  return truth >= 0 ? truth : row.number(column);
}
