/** The table of what each system and slow test file costs, and the budgets that limit it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { root } from './projects.ts';

/** The budget of all system and slow files. Beyond it, the core and one turn would not fit into a rotation. */
export const totalCpuSecondsMax = 8000;
/** The budget of those in one rotation. With `npm test` and the tools' installation, it takes under 30 minutes on two cores. */
export const rotationCpuSecondsMax = 1900;
export const turnCount = 8;

export interface Measurement {
  readonly file: string;
  /** Includes child processes and test hosts. */
  readonly cpuSeconds: number;
  readonly wallSeconds: number;
}

export interface Cost extends Measurement {
  /** A file of the core always runs. Another runs at least if the rotation modulo `turnCount` is its turn. */
  readonly turn: 'core' | number;
}

const table = '.ci/test-costs.tsv';

export function readCosts(): Cost[] {
  const [, ...rows] = readFileSync(join(root, table), 'utf8').trimEnd().split(/\r?\n/);
  return rows.map((row) => {
    const [, cpu, wall, turn, file] = /^(\d+)\t(\d+)\t(core|\d)\t(\S+)$/.exec(row) ?? [];
    if (file === undefined || Number(turn) >= turnCount)
      throw new Error(`invalid row "${row}" in ${table}: delete it, and run .ci/run --measure FILE`);
    return {
      file,
      cpuSeconds: Number(cpu),
      wallSeconds: Number(wall),
      turn: turn === 'core' ? turn : Number(turn),
    };
  });
}

export function writeCosts(costs: readonly Cost[]): void {
  const rows = costs
    .toSorted((a, b) => (a.file < b.file ? -1 : 1))
    .map(({ cpuSeconds, wallSeconds, turn, file }) => `${cpuSeconds}\t${wallSeconds}\t${turn}\t${file}\n`);
  writeFileSync(join(root, table), `cpu_seconds\twall_seconds\tturn\tfile\n${rows.join('')}`);
}

export function sumCpuSeconds(files: readonly Measurement[]): number {
  return files.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
}

/** Adds each file, the most expensive first, to the group that costs least so far. */
export function distribute<T extends Measurement>(files: readonly T[], groups: T[][]): T[][] {
  for (const file of files.toSorted((a, b) => b.cpuSeconds - a.cpuSeconds)) {
    const sums = groups.map(sumCpuSeconds);
    groups[sums.indexOf(Math.min(...sums))]!.push(file);
  }
  return groups;
}

/** A known file keeps its turn, because one that moved could miss more than `turnCount` rotations. */
export function updateCosts(costs: readonly Cost[], measured: readonly Measurement[]): Cost[] {
  const known = costs.map((cost) => ({ ...cost, ...measured.find(({ file }) => file === cost.file) }));
  const added = measured.filter(({ file }) => !costs.some((cost) => cost.file === file));
  const turns = Array.from({ length: turnCount }, (_, index) => known.filter(({ turn }) => turn === index));
  return [
    ...known.filter(({ turn }) => turn === 'core'),
    ...distribute<Measurement>(added, turns).flatMap((files, turn) =>
      files.map((file) => ({ ...file, turn })),
    ),
  ];
}
