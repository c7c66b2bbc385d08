/** Prints and saves the results of benchmarks. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import Table from 'cli-table3';

import { machine } from './machine.ts';

export const results = join(process.cwd(), 'bench/results');

/** Renders rows that have the same keys, which become the headings. Columns of figures are right-aligned. */
export function renderTable(rows: readonly Readonly<Record<string, string>>[]): string {
  const head = Object.keys(rows[0] ?? {});
  const colAligns = head.map((key) => (rows.every((row) => /^[-\d.,]*$/.test(row[key]!)) ? 'right' : 'left'));
  const table = new Table({ head, colAligns, style: { head: [], border: [], compact: true } });
  table.push(...rows.map((row) => Object.values(row)));
  return table.toString();
}

/** Formats a figure for a table. One that was not measured is empty. */
export function formatFigure(value = NaN): string {
  if (Number.isNaN(value)) return '';
  return value >= 100 ? Math.round(value).toLocaleString('en') : value.toFixed(value >= 10 ? 1 : 2);
}

export function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K${text}`);
}

/** Saves `figures` as NAME.json, and prints either that JSON or the table. */
export function saveResults(name: string, figures: object, table: string, printsJson = false): void {
  const json = JSON.stringify({ machine: machine(), at: new Date().toISOString(), ...figures }, null, 2);
  const file = join(results, `${name}.json`);
  mkdirSync(results, { recursive: true });
  writeFileSync(file, `${json}\n`);
  console.log(printsJson ? json : `${table}\nsaved to ${file}`);
}

/** Runs `main` and exits, because a benchmark may leave connections and timers open. */
export function runAndExit(name: string, main: () => Promise<void>): void {
  main().then(
    () => process.exit(0),
    (error: unknown) => {
      progress('');
      console.error(`bench ${name}: ${error instanceof Error ? error.message : String(error)}`);
      process.exit(1);
    },
  );
}
