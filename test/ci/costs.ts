/** The table of what each system and slow test file costs, and the budgets that limit it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { projectOf, root } from './projects.ts';

/** The budget of all system and slow files, which the release check runs. */
export const totalCpuSecondsMax = 8000;
/** The budget of those in one run. The whole run then takes under 30 minutes on two cores of half the table's speed. */
export const runSecondsMax = 1000;

export interface Cost {
  readonly file: string;
  /** Includes child processes and test hosts. */
  readonly cpuSeconds: number;
  readonly wallSeconds: number;
}

const table = '.ci/test-costs.tsv';

export function readCosts(): Cost[] {
  const [, ...rows] = readFileSync(join(root, table), 'utf8').trimEnd().split(/\r?\n/);
  return rows.map((row) => {
    const [, cpu, wall, file] = /^([1-9]\d*)\t(\d+)\t(\S+)$/.exec(row) ?? [];
    if (file === undefined)
      throw new Error(`invalid row "${row}" in ${table}: delete it, and run .ci/run --measure FILE`);
    return { file, cpuSeconds: Number(cpu), wallSeconds: Number(wall) };
  });
}

export function writeCosts(costs: readonly Cost[]): void {
  const rows = costs
    .toSorted((a, b) => (a.file < b.file ? -1 : 1))
    .map(({ cpuSeconds, wallSeconds, file }) => `${cpuSeconds}\t${wallSeconds}\t${file}\n`);
  writeFileSync(join(root, table), `cpu_seconds\twall_seconds\tfile\n${rows.join('')}`);
}

/** Returns what a file takes from a run's budget. A system file that mostly waits still occupies one of few workers. */
export function secondsOf({ file, cpuSeconds, wallSeconds }: Cost): number {
  return projectOf(file) === 'system' ? Math.max(cpuSeconds, wallSeconds / 2) : cpuSeconds;
}

export function sumSeconds(costs: readonly Cost[]): number {
  return costs.reduce((sum, cost) => sum + secondsOf(cost), 0);
}
