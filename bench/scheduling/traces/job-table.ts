import type { GpuRequest } from '../../../src/scheduler/state/gpus.ts';
import type { Reading } from './format.ts';
import { zoneConverter } from './input/dates.ts';
import { unitMillis, type TimeUnit } from './input/durations.ts';
import { missingIn } from './input/layout.ts';
import type { CsvRow, Notation } from './input/row.ts';
import { scanTable, type TableSpec } from './input/table.ts';
import type { JobRow } from './intake.ts';
import type { Ledger } from './ledger.ts';
import type { PodSize } from './objects.ts';
import { usageError, type Options } from './options.ts';

/** The options that take further facts about a job from columns. */
export const columnOptions = ['tenant', 'priority', 'priority-order', 'labels'] as const;
/** The options of every format that is a table with one job per row. */
export const tableOptions = [
  ...columnOptions,
  'columns',
  'decimal',
  'date-order',
  'timezone',
  'duration-unit',
  'time-unit',
];

export interface SizedJob extends JobRow {
  readonly size: PodSize;
}

/** Returns a row's job, or the reason for which the row is dropped. @throws RowError if it is invalid */
type JobReader = (row: CsvRow) => SizedJob | string;

/** Streams a table with one job per row into the intake. */
export function readJobTable(reading: Reading, spec: TableSpec, read: JobReader, path = reading.path): void {
  const facts = new ColumnFacts(reading);
  const notation = notationOf(reading.options, spec.notation);
  const required = [...spec.required, ...facts.columns];
  const headerless = reading.options.has('columns') ? reading.options.list('columns') : spec.headerless;
  const [missing] = headerless === undefined ? [] : missingIn(headerless, required);
  if (missing !== undefined)
    throw usageError(
      `${path} has no column ${[missing].flat().join(' or ')}: its columns are ${headerless!.join(', ')}`,
    );
  const table = { ...spec, required, headerless, notation };
  scanTable(path, table, reading.intake.ledger, (row) => facts.add(row, read(row)));
}

/** Applies `columnOptions` to jobs, and passes them to the intake. */
export class ColumnFacts {
  readonly #reading: Reading;
  readonly #tenant: string | undefined;
  readonly #priority: string | undefined;
  /** The values of the priority column, lowest first. */
  readonly #order: readonly string[];
  readonly #labels: readonly string[];

  constructor(reading: Reading) {
    const { options } = reading;
    this.#reading = reading;
    this.#tenant = options.text('tenant');
    this.#priority = options.text('priority');
    this.#order = options.list('priority-order');
    this.#labels = options.list('labels');
    if (this.#order.length > 0 && this.#priority === undefined)
      throw usageError('--trace option priority-order requires priority=COLUMN');
  }

  /** The columns that the options name. */
  get columns(): readonly string[] {
    return [this.#tenant ?? [], this.#priority ?? [], this.#labels].flat();
  }

  add(row: CsvRow, job: SizedJob | string): void {
    const { intake } = this.#reading;
    if (typeof job === 'string') return intake.ledger.drop(job, row.line);
    let stated: JobRow = job;
    if (this.#tenant !== undefined) stated = { ...stated, tenant: row.text(this.#tenant) };
    if (this.#labels.length > 0) {
      const labels = Object.fromEntries(this.#labels.map((column) => [column, row.text(column)]));
      stated = { ...stated, labels: { ...job.labels, ...labels } };
    }
    intake.add(stated, intake.podOf(job.size, this.priorityOf(row)), row.line);
  }

  priorityOf(row: CsvRow): number {
    const column = this.#priority;
    if (column === undefined) return 0;
    if (this.#order.length > 0) {
      const rank = this.#order.indexOf(row.text(column));
      if (rank < 0) throw row.invalid(column, 'a value of priority-order');
      return rank;
    }
    const priority = row.hasValue(column) && /\d/.test(row.text(column)) ? row.number(column) : NaN;
    // Priorities of pods are 32-bit integers.
    if (priority !== (priority | 0))
      throw row.invalid(column, 'an integer; for names, add priority-order=LOW:HIGH');
    return priority;
  }
}

function notationOf(options: Options, defaults: Notation = {}): Notation {
  const units = Object.keys(unitMillis) as TimeUnit[];
  const zone = options.text('timezone');
  let toUtc: Notation['toUtc'];
  try {
    if (zone !== undefined) toUtc = zoneConverter(zone);
  } catch {
    throw options.invalid('timezone', 'an IANA time zone, such as Europe/Stockholm or UTC');
  }
  const timeUnit = options.choice('time-unit', units);
  return {
    decimal: options.choice('decimal', ['point', 'comma']) ?? defaults.decimal,
    dateOrder: options.choice('date-order', ['dmy', 'mdy']),
    toUtc,
    hasDates: defaults.hasDates,
    timeUnit: timeUnit ?? defaults.timeUnit,
    durationUnit: options.choice('duration-unit', units) ?? defaults.durationUnit ?? timeUnit,
  };
}

const anyModel: readonly string[] = [];

/** Returns the request for a number of GPUs. A number below 1 is a share of one GPU. */
export function gpuRequest(gpus: number, ledger: Ledger, models = anyModel): GpuRequest | undefined {
  if (gpus === 0) return undefined;
  if (gpus < 1) return { count: 1, milli: Math.max(1, Math.round(gpus * 1000)), models };
  if (!Number.isInteger(gpus)) ledger.change('the GPUs of each pod are rounded up to a whole number');
  return { count: Math.ceil(gpus), milli: 1000, models };
}
