import { mkdirSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';

import benny from 'benny';

import { suites } from './suites.ts';

/** One result, as saved in bench/results/micro.json. */
interface Measured {
  readonly suite: string;
  readonly name: string;
  readonly opsPerSecond: number;
  readonly marginPercent: number;
  readonly samples: number;
}

/**
 * Runs the micro-benchmarks with benny and saves the results as JSON. Command-line arguments select suites.
 * Benchmarks are not tests: they measure speed, not correctness.
 */
const chosen = process.argv.slice(2);
const directory = join(process.cwd(), 'bench/results');
const measured: Measured[] = [];

for (const suite of suites) {
  if (chosen.length > 0 && !chosen.includes(suite.name)) continue;
  const summary = await benny.suite(
    suite.name,
    ...suite.cases().map(({ name, run }) => benny.add(name, run)),
    // Live progress needs a terminal. Other outputs get only the final table.
    ...(process.stdout.isTTY ? [benny.cycle()] : []),
  );
  for (const { name, ops, margin, samples } of summary.results) {
    measured.push({ suite: suite.name, name, opsPerSecond: ops, marginPercent: margin, samples });
  }
}

mkdirSync(directory, { recursive: true });
const file = join(directory, 'micro.json');
const machine = { node: process.version, cpu: cpus()[0]?.model ?? 'unknown', cores: cpus().length };
writeFileSync(file, `${JSON.stringify({ machine, measured }, null, 2)}\n`);
for (const { suite, name, opsPerSecond } of measured) {
  const micros = opsPerSecond > 0 ? (1e6 / opsPerSecond).toFixed(2) : '-';
  console.log(`${suite.padEnd(10)} ${name.padEnd(56)} ${micros.padStart(12)} µs/op`);
}
console.log(`saved to ${file}`);
// Suites may leave temporary files and timers open.
process.exit(0);
