/** The table of what the unit test files cost, and the budgets that limit it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { root } from './projects.ts';

/** The budget of one unit file. A file that needs more belongs to the project `slow` or `system`. */
const fileCpuSecondsMax = 10;
/** The budget of the end-to-end tests, which start a real cluster. */
const endToEndCpuSecondsMax = 50;
/** The budget of all unit files. */
export const unitTotalCpuSecondsMax = 360;
/** A cheaper file needs no row. */
const listedCpuSecondsMin = 1;
/** What a file without a row counts toward the total. Their average is a little lower. */
const unlistedCpuSeconds = 0.25;

/** CPU seconds by file. */
export type UnitCosts = ReadonlyMap<string, number>;

const table = '.ci/unit-costs.tsv';

export function unitBudgetOf(file: string): number {
  return file === 'test/three-uses.test.ts' ? endToEndCpuSecondsMax : fileCpuSecondsMax;
}

export function readUnitCosts(): UnitCosts {
  const [, ...rows] = readFileSync(join(root, table), 'utf8').trimEnd().split(/\r?\n/);
  return new Map(
    rows.map((row) => {
      const [, cpu, file] = /^(\d+)\t(\S+)$/.exec(row) ?? [];
      if (file === undefined)
        throw new Error(`invalid row "${row}" in ${table}: delete it, and run .ci/run --measure FILE`);
      return [file, Number(cpu)];
    }),
  );
}

export function writeUnitCosts(costs: UnitCosts): void {
  const rows = [...costs].map(([file, cpuSeconds]) => `${cpuSeconds}\t${file}\n`);
  writeFileSync(join(root, table), `cpu_seconds\tfile\n${rows.join('')}`);
}

export function sumUnitCosts(files: readonly string[], costs: UnitCosts): number {
  return files.reduce((sum, file) => sum + (costs.get(file) ?? unlistedCpuSeconds), 0);
}

/** Returns the rows of `files`. One that was not measured keeps its cost. */
export function updateUnitCosts(files: readonly string[], costs: UnitCosts, measured: UnitCosts): UnitCosts {
  const rows = files
    .map((file) => [file, measured.get(file) ?? costs.get(file) ?? 0] as const)
    .filter(([, cpuSeconds]) => cpuSeconds >= listedCpuSecondsMin);
  return new Map(rows.map(([file, cpuSeconds]) => [file, Math.round(cpuSeconds)]));
}
