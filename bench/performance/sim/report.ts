import { formatFigure, markTarget } from '../report.ts';
import type { BenchCase, Figures, Row } from './bench-case.ts';

/** A row as saved in bench/results/sim.json. */
export interface MeasuredRow extends Row {
  readonly case: string;
  readonly figure: number;
  readonly met?: boolean;
}

export function measuredRows({ name, rows }: BenchCase, figures: Figures): readonly MeasuredRow[] {
  return rows.map((row) => {
    const figure = figures[row.id]!;
    const { atLeast, atMost } = row;
    const met = figure >= (atLeast ?? -Infinity) && figure <= (atMost ?? Infinity);
    return {
      case: name,
      ...row,
      figure,
      ...((atLeast ?? atMost) === undefined ? {} : { met }),
    };
  });
}

export function cellsOf({ figure, unit, atLeast, atMost, met, ...row }: MeasuredRow): Record<string, string> {
  const limit = `${atLeast === undefined ? '≤' : '≥'} ${formatFigure(atLeast ?? atMost)}`;
  const target = met === undefined ? '' : markTarget(limit, met);
  return { case: row.case, '': row.title, figure: formatFigure(figure), unit, target };
}
