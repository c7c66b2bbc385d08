import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { parquetWriteBuffer } from 'hyparquet-writer';

import type { ReplayReport } from '../replay/replay.ts';
import type { Manifest } from './manifest.ts';
import { renderReportPage } from './page.ts';

/**
 * Writes the results of replays: `manifest.json`, `metrics.csv`, `report.html`, and `jobs` and `samples` as
 * both CSV and Parquet. Decision logs are written during the replays instead.
 */
export function writeResults(directory: string, manifest: Manifest, reports: readonly ReplayReport[]): void {
  mkdirSync(directory, { recursive: true });
  const write = (name: string, content: string | Uint8Array): void =>
    writeFileSync(join(directory, name), content);
  const hashes = reports.map(({ policy, seed, decisionHash }) => ({ policy, seed, decisionHash }));
  write('manifest.json', `${JSON.stringify({ ...manifest, decisions: hashes }, null, 2)}\n`);
  write(
    'metrics.csv',
    csvOf(
      reports.flatMap(({ policy, seed, metrics }) =>
        Object.entries(metrics).map(([metric, value]) => ({ policy, seed, metric, value })),
      ),
    ),
  );
  const tables = {
    jobs: reports.flatMap(({ policy, seed, jobs }) =>
      jobs.map(({ runs: _runs, unfinished: _unfinished, ...job }) => ({ policy, seed, ...job })),
    ),
    samples: reports.flatMap(({ policy, seed, samples }) =>
      samples.map((sample) => ({ policy, seed, ...sample })),
    ),
  };
  for (const [name, rows] of Object.entries(tables)) {
    write(`${name}.csv`, csvOf(rows));
    write(`${name}.parquet`, parquetOf(rows));
  }
  write('report.html', renderReportPage(manifest, reports));
}

type Cell = string | number | null;

function csvOf(rows: readonly Readonly<Record<string, Cell>>[]): string {
  const columns = Object.keys(rows[0] ?? {});
  const cellOf = (value: Cell | undefined): string => {
    const text = String(value ?? '');
    return /[",\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  return `${[columns.join(','), ...rows.map((row) => columns.map((column) => cellOf(row[column])).join(','))].join('\n')}\n`;
}

function parquetOf(rows: readonly Readonly<Record<string, Cell>>[]): Uint8Array {
  const columnData = Object.keys(rows[0] ?? {}).map((name) => {
    const data = rows.map((row) => row[name] ?? null);
    const type = data.some((value) => typeof value === 'string') ? ('STRING' as const) : ('DOUBLE' as const);
    return { name, data, type, nullable: true };
  });
  return new Uint8Array(parquetWriteBuffer({ columnData }));
}
