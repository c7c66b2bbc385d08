import { formatFigure } from '../report.ts';
import type { BenchCase, Figures } from './cases.ts';
import { median } from '../../scheduling/statistics/summary.ts';

/** One figure of drydock and of the reference, which is etcd or the baseline. */
export interface MeasuredRow {
  readonly case: string;
  readonly id: string;
  readonly title: string;
  readonly unit: string;
  /** The medians of the rounds. `reference` is NaN (null in JSON) if it was not run. */
  readonly reference: number;
  readonly drydock: number;
  readonly ratio: number;
  readonly rounds: { readonly reference: readonly number[]; readonly drydock: readonly number[] };
}

/** The results of all rounds of a case, in order. */
export interface Rounds {
  readonly reference: readonly Figures[];
  readonly drydock: readonly Figures[];
}

export function measuredRows({ name, rows }: BenchCase, rounds: Rounds, keys: number): MeasuredRow[] {
  return rows.map((row) => {
    const reference = rounds.reference.map((figures) => figures[row.id]!);
    const drydock = rounds.drydock.map((figures) => figures[row.id]!);
    const medians = { reference: reference.length === 0 ? NaN : median(reference), drydock: median(drydock) };
    const ratio = medians.drydock / medians.reference;
    return {
      case: name,
      id: row.id,
      title: row.title.replace('KEYS', keys.toLocaleString('en')),
      unit: row.unit,
      ...medians,
      ratio,
      rounds: { reference, drydock },
    };
  });
}

/** Returns a row as saved in bench/results/etcd.json, where `name` is the key of the reference's figures. */
export function savedRowOf({ reference, rounds, ...row }: MeasuredRow, name: string): object {
  return { ...row, [name]: reference, rounds: { [name]: rounds.reference, drydock: rounds.drydock } };
}

export function cellsOf(
  { title, unit, reference, drydock, ratio }: MeasuredRow,
  name: string,
): Record<string, string> {
  return {
    case: title,
    unit,
    [name]: formatFigure(reference),
    drydock: formatFigure(drydock),
    ratio: formatFigure(ratio),
  };
}
