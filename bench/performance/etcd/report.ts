import { formatFigure } from '../report.ts';
import type { BenchCase, Figures } from './cases.ts';
import { median } from '../../scheduling/statistics/summary.ts';

/** A row as saved in bench/results/etcd.json. */
export interface MeasuredRow {
  readonly case: string;
  readonly id: string;
  readonly title: string;
  readonly unit: string;
  /** `etcd` and `drydock` are the medians of the rounds. `etcd` is NaN (null in JSON) if it was not run. */
  readonly etcd: number;
  readonly drydock: number;
  readonly ratio: number;
  readonly rounds: { readonly etcd: readonly number[]; readonly drydock: readonly number[] };
}

/** The results of all rounds of a case, in order. */
export interface Rounds {
  readonly etcd: readonly Figures[];
  readonly drydock: readonly Figures[];
}

export function measuredRows({ name, rows }: BenchCase, rounds: Rounds, keys: number): MeasuredRow[] {
  return rows.map((row) => {
    const etcd = rounds.etcd.map((figures) => figures[row.id]!);
    const drydock = rounds.drydock.map((figures) => figures[row.id]!);
    const medians = { etcd: etcd.length === 0 ? NaN : median(etcd), drydock: median(drydock) };
    const ratio = medians.drydock / medians.etcd;
    return {
      case: name,
      id: row.id,
      title: row.title.replace('KEYS', keys.toLocaleString('en')),
      unit: row.unit,
      ...medians,
      ratio,
      rounds: { etcd, drydock },
    };
  });
}

export function cellsOf({ title, unit, etcd, drydock, ratio }: MeasuredRow): Record<string, string> {
  return {
    case: title,
    unit,
    etcd: formatFigure(etcd),
    drydock: formatFigure(drydock),
    ratio: formatFigure(ratio),
  };
}
