import type { Job } from '../replay/trace.ts';
import { tracePod } from './objects.ts';
import { readCsv, RowError, type Rows } from './rows.ts';

/**
 * Reads the GPU training jobs of Microsoft's Philly trace (ATC'19), in the format of the Sia artifact
 * (SOSP'23).
 */

/** The trace has no CPU or memory requests, so each GPU gets roughly its share of a Philly host. */
const perGpu = { milliCpu: 4000, memoryMib: 32_768 };
/** A job with more GPUs is split across several pods. */
const gpusPerPodMax = 8;

export function readPhilly(path: string): Rows<Job> {
  const read = readCsv(path, ['timestamp', 'duration', 'num_gpus', 'cluster'], (row) => {
    const submitMillis = Date.parse(`${row.text('timestamp').replace(' ', 'T')}Z`);
    if (Number.isNaN(submitMillis)) throw new RowError(`timestamp is ${row.text('timestamp')}, not a time`);
    const gpus = row.wholeNumber('num_gpus');
    if (gpus === 0) throw new RowError('num_gpus is 0');
    const podCount = Math.ceil(gpus / gpusPerPodMax);
    const count = Math.ceil(gpus / podCount);
    return {
      tenant: row.text('cluster'),
      submitMillis,
      podCount,
      pod: tracePod('job', {
        milliCpu: count * perGpu.milliCpu,
        memoryMib: count * perGpu.memoryMib,
        gpu: { count, milli: 1000, models: [] },
      }),
      runMillis: row.number('duration') * 1000,
    };
  });
  const inOrder = read.rows.toSorted((a, b) => a.submitMillis - b.submitMillis);
  return { ...read, rows: inOrder.map((job, i) => ({ name: `job-${i}`, ...job })) };
}
