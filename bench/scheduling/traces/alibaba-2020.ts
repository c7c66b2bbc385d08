import type { Job } from '../replay/trace.ts';
import { tracePod } from './objects.ts';
import { readCsv, RowError, type Rows } from './rows.ts';

/**
 * Alibaba's cluster trace gpu-v2020 (PAI): `pai_task_table.csv` has one row per task of a job, and no header.
 */
const columns = [
  'job_name',
  'task_name',
  'inst_num',
  'status',
  'start_time',
  'end_time',
  'plan_cpu',
  'plan_mem',
  'plan_gpu',
  'gpu_type',
];

export function readAlibaba2020(path: string): Rows<Job> {
  const read = readCsv(
    path,
    columns,
    (row) => {
      // The plan_* columns for CPU and GPU are percentages: 600 is six cores. Tasks that never started have
      // no times.
      const number = (column: string, fallback: number): number =>
        row.text(column) === '' ? fallback : row.number(column);
      const [start, end] = [number('start_time', 0), number('end_time', 0)];
      const podCount = number('inst_num', 1);
      if (podCount < 1) throw new RowError(`inst_num is ${podCount}`);
      const gpuPercent = number('plan_gpu', 0);
      const gpu = {
        count: Math.max(1, Math.ceil(gpuPercent / 100)),
        milli: Math.min(1000, Math.round(gpuPercent * 10)),
        models: [],
      };
      return {
        tenant: row.text('task_name'),
        submitMillis: start * 1000,
        podCount,
        pod: tracePod('job', {
          milliCpu: Math.round(number('plan_cpu', 100) * 10),
          memoryMib: Math.round(number('plan_mem', 1) * 1024),
          gpu: gpuPercent > 0 ? gpu : undefined,
        }),
        runMillis: start > 0 && end > start ? (end - start) * 1000 : 0,
      };
    },
    columns,
  );
  const ran = read.rows
    .filter(({ runMillis }) => runMillis > 0)
    .toSorted((a, b) => a.submitMillis - b.submitMillis);
  return { ...read, rows: ran.map((job, i) => ({ name: `job-${i}`, ...job })) };
}
