import type { Job } from '../replay/trace.ts';
import { tracePod } from './objects.ts';
import { parseRows, readTrace, RowError, type Rows } from './rows.ts';

/**
 * Reads the Standard Workload Format, version 2.2 (Parallel Workloads Archive). Each job is a line of 18
 * numbers, with -1 for unknown values.
 */

/** Zero-based field positions. */
const fields = { submit: 1, run: 3, usedProcessors: 4, requestedProcessors: 7, user: 11 } as const;
const memoryMib = 1024;

export function readSwf(path: string): Rows<Job> {
  const lines = readTrace(path).split('\n');
  const rows = lines.flatMap((text, i) =>
    text.trim() === '' || text.startsWith(';') ? [] : [{ line: i + 1, read: () => jobOf(text) }],
  );
  const read = parseRows(path, rows);
  return {
    ...read,
    rows: read.rows
      .filter(({ runMillis }) => runMillis > 0)
      .toSorted((a, b) => a.submitMillis - b.submitMillis),
  };
}

/** Returns the processor count in the header (`; MaxProcs: 128`), or undefined if there is none. */
export function processorsOf(path: string): number | undefined {
  const found = /^;\s*MaxProcs:\s*(\d+)/m.exec(readTrace(path));
  return found === null ? undefined : Number(found[1]);
}

function jobOf(text: string): Job {
  const cells = text.trim().split(/\s+/);
  if (cells.length < 18) throw new RowError(`it has ${cells.length} fields, not 18`);
  const numbers = cells.map(Number);
  if (numbers.some(Number.isNaN)) throw new RowError('it has a non-numeric field');
  const podCount = Math.max(numbers[fields.usedProcessors]!, numbers[fields.requestedProcessors]!);
  if (podCount <= 0) throw new RowError('its processor count is unknown');
  return {
    name: `job-${cells[0]!}`,
    tenant: cells[fields.user]!,
    submitMillis: numbers[fields.submit]! * 1000,
    podCount,
    pod: tracePod('job', { milliCpu: 1000, memoryMib }),
    runMillis: Math.max(0, numbers[fields.run]!) * 1000,
  };
}
