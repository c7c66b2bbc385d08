import { formatFigure, markTarget } from '../report.ts';
import type { BenchCase, Figures, Target } from './cases.ts';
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
  readonly target?: Target & { readonly met: boolean };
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
      ...(row.target !== undefined && { target: evaluateTarget(row.target, ratio, medians.drydock) }),
      rounds: { etcd, drydock },
    };
  });
}

function evaluateTarget(target: Target, ratio: number, drydock: number): Target & { readonly met: boolean } {
  const figure = target.of === 'ratio' ? ratio : drydock;
  return { ...target, met: target.bound === 'at least' ? figure >= target.value : figure <= target.value };
}

export function cellsOf({ title, unit, etcd, drydock, ratio, target }: MeasuredRow): Record<string, string> {
  const figures = { etcd: formatFigure(etcd), drydock: formatFigure(drydock), ratio: formatFigure(ratio) };
  if (target === undefined) return { case: title, unit, ...figures, target: '' };
  const sign = target.bound === 'at least' ? '≥' : '≤';
  const limit = target.of === 'ratio' ? target.value.toFixed(1) : `${target.value} ${unit}`;
  return { case: title, unit, ...figures, target: markTarget(`${sign} ${limit}`, target.met) };
}
