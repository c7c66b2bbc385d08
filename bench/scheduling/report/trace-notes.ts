import { basename } from 'node:path';

import type { RowCount } from '../replay/trace.ts';
import type { RunResult } from '../runs/task.ts';
import type { Comparison } from '../statistics/comparison.ts';
import { accountingLines } from '../traces/ledger.ts';
import { capitalized } from './figure.ts';
import { counted } from './tables.ts';

/** Describes the first run's trace in one line: its size, and how many rows were dropped or changed. */
export function traceSummary(runs: readonly RunResult[]): string {
  const text = describeTrace(runs[0]!);
  const isCommon = runs.every((run) => describeTrace(run) === text);
  return `Trace${isCommon ? '' : ` of seed ${runs[0]!.report.seed}`}: ${text}`;
}

function describeTrace({ trace: { nodes, jobs, accounting } }: RunResult): string {
  const size = `${counted(jobs, 'job')} on ${counted(nodes, 'node')}`;
  if (accounting === undefined) return `${size}.`;
  const { rows, accepted, merged, dropped, changed, selected, arrivalScale } = accounting;
  const total = (counts: readonly RowCount[]): number => counts.reduce((sum, { count }) => sum + count, 0);
  const parts = [
    selected === accepted ? size : `${size}, selected from ${counted(accepted, 'job')}`,
    dropped.length > 0 && `${total(dropped)} of ${counted(rows, 'row')} dropped`,
    merged > 0 && `${counted(merged, 'further row')} used to describe those jobs`,
    changed.length > 0 && `${counted(total(changed), 'change')} to rows`,
    arrivalScale !== undefined && `times between submissions multiplied by ${arrivalScale.toPrecision(3)}`,
  ];
  return `${parts.filter((part) => part !== false).join('; ')}.`;
}

/** Returns the summary of the first run's trace, the reasons for its dropped and changed rows, and all warnings. */
export function traceNotes(runs: readonly RunResult[], { warnings }: Comparison): readonly string[] {
  const { accounting } = runs[0]!.trace;
  const reasons = accounting === undefined ? [] : accountingLines(accounting);
  const others = warnings.filter((warning) => !reasons.some((reason) => warning.endsWith(reason)));
  return [traceSummary(runs), ...reasons.map(capitalized), ...warningNotes(others)];
}

export function warningNotes(warnings: readonly string[]): readonly string[] {
  return warnings.map((warning) => `Warning: ${warning}`);
}

/** Reduces the value of `--trace` to the name of its file. */
export function shortTraceName(text: string): string {
  return basename(text.replace(/^[\w-]+:/, '').replace(/,[\w-]+=.*/s, ''));
}
