import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Command, InvalidArgumentError } from 'commander';

import { machine } from '../machine.ts';
import { cases } from './cases.ts';
import { seedsDefault, seedsMin } from './cluster-seeds.ts';
import { measuredRows, renderTable, type MeasuredRow } from './report.ts';

/**
 * Measures the simulator's speed in simulated seconds per CPU second, for a store, a full cluster and a large
 * cluster.
 *
 * This file selects cases and saves the results. cases.ts defines the measurements and scenarios.ts the
 * scenarios. Benchmarks are not tests, so a missed target does not fail the run. The method guarantees that:
 *
 * 1. It measures the CPU time of all threads instead of wall time, because the machine may be busy.
 * 2. Every run uses all applicable checkers. A failed run never improves a result: it aborts the benchmark
 *    or, in the swarm, counts only as CPU time.
 * 3. Short runs have an unmeasured warm-up, because the JIT is warm during a sweep.
 */

interface Options {
  readonly only: readonly string[];
  readonly seeds?: number;
  readonly quick?: boolean;
  readonly json?: boolean;
}

const names = cases.map(({ name }) => name);
const results = join(process.cwd(), 'bench/results');

const program = new Command('bench:sim')
  .description("measure the simulator's speed in simulated seconds per CPU second")
  .argument('[cases...]', `cases to run (default: all): ${names.join(', ')}`, collectCase, [])
  .option('--only <case>', 'same as naming the case, repeatable', collectCase, [])
  .option('--seeds <n>', `number of seeds of the cluster-seeds case (default: ${seedsDefault})`, parseSeeds)
  .option('--quick', 'run only part of the workload, as a smoke test')
  .option('--json', 'print JSON instead of the table')
  .addHelpText('after', `\nThe results are also saved in bench/results/sim.json.`);

function collectCase(name: string, before: readonly string[]): string[] {
  if (!names.includes(name)) throw new InvalidArgumentError(`choose from ${names.join(', ')}`);
  return [...before, name];
}

function parseSeeds(text: string): number {
  const seeds = Number(text);
  if (!Number.isSafeInteger(seeds) || seeds < seedsMin)
    throw new InvalidArgumentError(`expected an integer of at least ${seedsMin}`);
  return seeds;
}

function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
}

async function main(): Promise<void> {
  const { only, seeds, quick = false, json = false } = program.parse().opts<Options>();
  const selected = [...program.args, ...only];
  const rows: MeasuredRow[] = [];
  for (const benchCase of cases) {
    if (selected.length > 0 && !selected.includes(benchCase.name)) continue;
    progress(benchCase.name);
    rows.push(...measuredRows(benchCase, await benchCase.measure(quick, seeds)));
  }
  progress('');
  const document = { machine: machine(), at: new Date().toISOString(), quick, rows };
  mkdirSync(results, { recursive: true });
  const file = join(results, 'sim.json');
  writeFileSync(file, `${JSON.stringify(document, null, 2)}\n`);
  if (json) process.stdout.write(`${JSON.stringify(document, null, 2)}\n`);
  else process.stdout.write(`${renderTable(rows)}\nsaved to ${file}\n`);
}

main().then(
  () => process.exit(0),
  (error: unknown) => {
    progress('');
    process.stderr.write(`bench:sim: ${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(1);
  },
);
