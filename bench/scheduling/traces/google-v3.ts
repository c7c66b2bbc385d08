import type { Job } from '../replay/trace.ts';
import { tracePod } from './objects.ts';
import { readCsv, type Rows } from './rows.ts';

/**
 * Google's 2019 cluster data (version 3): `instance_events`, exported as CSV with a header. Each instance,
 * from its SUBMIT to its end, becomes a job. Sizes are fractions of the largest machine, which is assumed to
 * have this capacity.
 */
const largest = { milliCpu: 96_000, memoryMib: 786_432 };

const submit = 0;
const schedule = 3;
/** The event types that end an instance: EVICT, FAIL, FINISH, KILL and LOST. */
const ends: ReadonlySet<number> = new Set([4, 5, 6, 7, 8]);

export function readGoogleV3(path: string): Rows<Job> {
  const columns = [
    'time',
    'type',
    'collection_id',
    'instance_index',
    'resource_request.cpus',
    'resource_request.memory',
  ];
  const read = readCsv(path, columns, (row) => ({
    name: `${row.text('collection_id')}-${row.text('instance_index')}`,
    tenant: row.text('collection_id'),
    atMillis: row.number('time') / 1000,
    type: row.wholeNumber('type'),
    cpus: Number(row.text('resource_request.cpus') || 0),
    memory: Number(row.text('resource_request.memory') || 0),
  }));
  const jobs: Job[] = [];
  const open = new Map<
    string,
    { submitMillis: number; startMillis: number | undefined; cpus: number; memory: number }
  >();
  for (const { name, tenant, atMillis, type, cpus, memory } of read.rows.toSorted(
    (a, b) => a.atMillis - b.atMillis,
  )) {
    const known = open.get(name);
    if (type === submit) open.set(name, { submitMillis: atMillis, startMillis: undefined, cpus, memory });
    else if (type === schedule && known !== undefined) known.startMillis = atMillis;
    else if (ends.has(type) && known !== undefined) {
      open.delete(name);
      if (known.startMillis === undefined) continue;
      jobs.push({
        name: `${name}-${jobs.length}`,
        tenant,
        submitMillis: known.submitMillis,
        podCount: 1,
        pod: tracePod('job', {
          milliCpu: Math.max(1, Math.round(known.cpus * largest.milliCpu)),
          memoryMib: Math.max(1, Math.round(known.memory * largest.memoryMib)),
        }),
        runMillis: atMillis - known.startMillis,
      });
    }
  }
  return { ...read, rows: jobs.toSorted((a, b) => a.submitMillis - b.submitMillis) };
}
