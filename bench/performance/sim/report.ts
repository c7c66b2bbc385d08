import Table from 'cli-table3';

import { stdoutColors as colors } from '../../../src/host/terminal/colors.ts';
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

export function renderTable(rows: readonly MeasuredRow[]): string {
  const table = new Table({
    head: ['case', '', 'figure', 'unit', 'target', ''],
    colAligns: ['left', 'left', 'right', 'left', 'right', 'left'],
    style: { head: [], border: [], compact: true },
  });
  for (const { case: name, title, figure, unit, atLeast, atMost, met } of rows) {
    const mark = met === undefined ? '' : met ? colors.green('✔') : colors.red('✘');
    const target =
      atLeast !== undefined ? `≥ ${text(atLeast)}` : atMost !== undefined ? `≤ ${text(atMost)}` : '';
    table.push([name, title, text(figure), unit, target, mark]);
  }
  return table.toString();
}

function text(value: number): string {
  if (value >= 100) return Math.round(value).toLocaleString('en');
  return value >= 10 ? value.toFixed(1) : value.toFixed(2);
}
