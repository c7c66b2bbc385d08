import { UserError } from '../../../src/base/user-error.ts';
import type { Job } from '../replay/trace.ts';
import { tracePod } from './objects.ts';
import { readCsv, RowError, type Rows } from './rows.ts';

/** The job fields that can be mapped to columns. */
const fields = ['submit', 'run', 'end', 'cpu', 'memory', 'gpus', 'pods', 'tenant'] as const;
type Field = (typeof fields)[number];

/**
 * Reads any CSV file with a header through a mapping such as `submit=arrival_time,run=duration,cpu=cores`.
 * Times are in seconds, `cpu` in cores and `memory` in GiB. `end`, the alternative to `run`, is the time at
 * which the job is deleted, whether or not it has started.
 */
export function readMappedCsv(path: string, mapping: Readonly<Record<string, string>>): Rows<Job> {
  const known = mapping as Readonly<Partial<Record<Field, string>>>;
  const unknownField = Object.keys(mapping).find((name) => !fields.includes(name as Field));
  if (unknownField !== undefined || known.submit === undefined || (known.run ?? known.end) === undefined) {
    const problem =
      unknownField === undefined
        ? 'submit, and either run or end, are required'
        : `unknown field ${unknownField}`;
    throw new UserError(
      `invalid column mapping for ${path}: ${problem}; expected FIELD=COLUMN with the fields ${fields.join(', ')}`,
      {
        exitCode: 2,
      },
    );
  }
  const read = readCsv(path, Object.values(mapping), (row) => {
    const number = (field: Field, fallback: number): number =>
      known[field] === undefined ? fallback : row.number(known[field]);
    const submitMillis = number('submit', 0) * 1000;
    const gpus = number('gpus', 0);
    const podCount = number('pods', 1);
    if (!(Number.isInteger(podCount) && podCount > 0))
      throw new RowError(`${podCount} is not a valid pod count`);
    const pod = tracePod('job', {
      milliCpu: Math.round(number('cpu', 1) * 1000),
      memoryMib: Math.round(number('memory', 1) * 1024),
      gpu:
        gpus > 0
          ? { count: Math.ceil(gpus), milli: gpus < 1 ? Math.round(gpus * 1000) : 1000, models: [] }
          : undefined,
    });
    const leavesAtMillis = known.end === undefined ? {} : { leavesAtMillis: number('end', 0) * 1000 };
    const runMillis = known.run === undefined ? Infinity : number('run', 0) * 1000;
    return {
      tenant: known.tenant === undefined ? 'all' : row.text(known.tenant),
      submitMillis,
      podCount,
      pod,
      runMillis,
      ...leavesAtMillis,
    };
  });
  const inOrder = read.rows.toSorted((a, b) => a.submitMillis - b.submitMillis);
  return { ...read, rows: inOrder.map((job, i) => ({ name: `job-${i}`, ...job })) };
}
