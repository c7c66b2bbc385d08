import { Command, InvalidArgumentError } from 'commander';

import { formatFigure, progress, renderTable, runAndExit, saveResults } from '../report.ts';
import type { CaseOptions, Row } from './bench-case.ts';
import { cases } from './cases.ts';

/**
 * Measures the simulator's cost in CPU time of all threads, because the machine may be busy. Every run uses all
 * applicable checkers, and a failed run aborts the benchmark.
 */

/** A row as saved in bench/results/sim.json. */
interface MeasuredRow extends Row {
  readonly case: string;
  readonly figure: number;
}

interface Options extends CaseOptions {
  readonly only: readonly string[];
  readonly quick?: boolean;
  readonly json?: boolean;
}

const names = cases.map(({ name }) => name);

const program = new Command('npm run bench -- sim')
  .description("measure the simulator's speed")
  .argument('[cases...]', `cases to run (default: all): ${names.join(', ')}`, collectCase, [])
  .option('--only <case>', 'same as naming the case, repeatable', collectCase, [])
  .option('--size <n>', 'number of Deployments of the test-tenfold case (default: 10)', atLeast(10))
  .option('--baseline <file>', 'also run test-* with this dist/program/cli/drydock.js')
  .option('--quick', 'run only part of the workload, as a smoke test')
  .option('--json', 'print JSON instead of the table')
  .addHelpText('after', `\nThe results are also saved in bench/results/sim.json.`);

function collectCase(name: string, before: readonly string[]): string[] {
  if (!names.includes(name)) throw new InvalidArgumentError(`choose from ${names.join(', ')}`);
  return [...before, name];
}

function atLeast(min: number): (text: string) => number {
  return (text) => {
    const count = Number(text);
    if (!Number.isSafeInteger(count) || count < min)
      throw new InvalidArgumentError(`expected an integer of at least ${min}`);
    return count;
  };
}

function cellsOf(row: MeasuredRow): Record<string, string> {
  return { case: row.case, '': row.title, figure: formatFigure(row.figure), unit: row.unit };
}

async function main(): Promise<void> {
  const { only, quick = false, json = false, ...options } = program.parse().opts<Options>();
  const selected = [...program.args, ...only];
  const rows: MeasuredRow[] = [];
  for (const benchCase of cases) {
    if (selected.length > 0 && !selected.includes(benchCase.name)) continue;
    progress(benchCase.name);
    const figures = await benchCase.measure(quick, options);
    for (const row of benchCase.rows) {
      const figure = figures[row.id];
      if (figure !== undefined) rows.push({ case: benchCase.name, ...row, figure });
    }
  }
  progress('');
  saveResults('sim', { quick, rows }, renderTable(rows.map(cellsOf)), json);
}

runAndExit('sim', main);
