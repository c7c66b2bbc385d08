/**
 * The rows of the `jobs` and `samples` tables, on their way from the thread that ran a replay to the results
 * directory. They travel in temporary files, so that no thread holds the jobs of more than one run.
 */

import { createReadStream, mkdirSync } from 'node:fs';
import { join } from 'node:path';

import type { JobRecord } from '../replay/metrics.ts';
import type { ReplayReport } from '../replay/replay.ts';
import type { Sample } from '../replay/utilization.ts';
import type { Cell } from '../report/csv.ts';
import { fileNameOf } from '../report/file-name.ts';
import { BufferedFile } from './buffered-file.ts';

/** The columns of each table after `policy` and `seed`. New ones go at the end, because scripts may count them. */
export const tableColumns = {
  jobs: [
    'name',
    'tenant',
    'podCount',
    'submitMillis',
    'startMillis',
    'endMillis',
    'restarts',
    'cpus',
    'gpus',
    'runMillis',
    'waitMillis',
    'unfinished',
  ] satisfies (keyof JobRecord)[],
  samples: [
    'atMillis',
    'cpuPercent',
    'memoryPercent',
    'gpuPercent',
    'fragmentedPercent',
    'pendingPods',
  ] satisfies (keyof Sample)[],
};
export const textColumns: ReadonlySet<string> = new Set(['policy', 'name', 'tenant', 'unfinished']);

export type PartTable = keyof typeof tableColumns;
type RunName = Pick<ReplayReport, 'policy' | 'seed'>;

/** Consecutive rows of a table, as the values of each column. */
type Columns = readonly Cell[][];

const rowsPerChunk = 20_000;

export function partsDirectory(outDirectory: string): string {
  return join(outDirectory, '.drydock-parts');
}

export function writeParts(outDirectory: string, report: ReplayReport): void {
  mkdirSync(partsDirectory(outDirectory), { recursive: true });
  for (const table of ['jobs', 'samples'] as const) {
    const rows: readonly object[] = report[table];
    const file = new BufferedFile(partPath(outDirectory, table, report));
    try {
      for (let first = 0; first < rows.length; first += rowsPerChunk) {
        const chunk = rows.slice(first, first + rowsPerChunk) as readonly Record<string, Cell>[];
        const columns = tableColumns[table].map((name) => chunk.map((row) => row[name] ?? null));
        file.write(`${JSON.stringify(columns)}\n`);
      }
    } finally {
      file.close();
    }
  }
}

/** Yields the rows of the runs in order, with their policy and seed. */
export async function* readParts(
  outDirectory: string,
  table: PartTable,
  runs: readonly RunName[],
): AsyncGenerator<Columns> {
  for (const run of runs) {
    const input = createReadStream(partPath(outDirectory, table, run));
    // A plain stream is read on demand, unlike readline, which queues up to a thousand lines.
    let pieces: string[] = [];
    for await (const text of input.setEncoding('utf8') as AsyncIterable<string>) {
      const [end, ...starts] = text.split('\n');
      pieces.push(end!);
      for (const start of starts) {
        const columns = JSON.parse(pieces.join('')) as Columns;
        yield [columns[0]!.map(() => run.policy), columns[0]!.map(() => run.seed), ...columns];
        pieces = [start];
      }
    }
  }
}

function partPath(outDirectory: string, table: PartTable, { policy, seed }: RunName): string {
  return join(partsDirectory(outDirectory), `${table}-${fileNameOf(policy)}-${seed}.jsonl`);
}
