import { parseCluster } from '../cluster.ts';
import type { TraceFormat } from '../format.ts';
import { findHeader } from '../input/layout.ts';
import type { CsvRow } from '../input/row.ts';
import { gpuRequest, readJobTable, tableOptions, type SizedJob } from '../job-table.ts';
import type { Ledger } from '../ledger.ts';

/** The trace has no CPU or memory requests, so each GPU gets roughly its share of a Philly host. */
const perGpu = { milliCpu: 4000, memoryMib: 32_768 };
/** A job with more GPUs is split across several pods. */
const gpusPerPodMax = 8;

const phillyColumns = ['timestamp', 'duration', 'num_gpus', 'cluster'];

/** The GPU training jobs of Microsoft's Philly trace (ATC'19), in the format of the Sia artifact (SOSP'23). */
export const philly: TraceFormat = {
  name: 'philly',
  about: 'Microsoft Philly: philly.csv from the Sia artifact (SOSP 2023)',
  options: tableOptions,
  matches: (sample) => findHeader(sample, phillyColumns) !== undefined,
  read(reading) {
    readJobTable(reading, { required: phillyColumns, notation: { hasDates: true } }, (row) => {
      const { podCount, size } = podsFor(row, 'num_gpus', reading.intake.ledger);
      const submitMillis = row.timeMillis('timestamp');
      const runMillis = row.durationMillis('duration');
      return { tenant: row.text('cluster'), submitMillis, podCount, size, runMillis };
    });
    return parseCluster('300x32c256g8gpu');
  },
};

const muriColumns = ['job_id', 'num_gpu', 'submit_time', 'iterations', 'model_name', 'iteration_time'];

/** The excerpts of Philly in the artifact of Muri (SIGCOMM'22), which add a model and iterations to each job. */
export const muri: TraceFormat = {
  name: 'muri',
  about: 'a trace of the Muri artifact (SIGCOMM 2022), such as trace1.csv',
  options: ['iteration-factor', ...tableOptions],
  matches: (sample) => findHeader(sample, muriColumns) !== undefined,
  read(reading) {
    const { ledger } = reading.intake;
    const factor = reading.options.positive('iteration-factor') ?? 1;
    readJobTable(
      reading,
      { required: muriColumns, notation: { timeUnit: 'ms', durationUnit: 'ms' } },
      (row) => {
        if (factor !== 1) ledger.change('the run time is multiplied by iteration-factor');
        return {
          name: `job-${row.text('job_id')}`,
          tenant: 'all',
          submitMillis: row.timeMillis('submit_time'),
          ...podsFor(row, 'num_gpu', ledger),
          // The authors multiply in seconds. The rounding decides the order of jobs whose work is otherwise equal.
          runMillis:
            row.amount('iterations') * ((row.durationMillis('iteration_time') * factor) / 1000) * 1000,
          labels: { model: row.text('model_name') },
        };
      },
    );
    return parseCluster('8x32c256g8gpu');
  },
};

function podsFor(row: CsvRow, column: string, ledger: Ledger): Pick<SizedJob, 'podCount' | 'size'> {
  const gpus = row.wholeNumber(column);
  if (gpus === 0) throw row.invalid(column, 'one or more');
  const podCount = Math.ceil(gpus / gpusPerPodMax);
  const gpu = gpuRequest(gpus / podCount, ledger)!;
  return {
    podCount,
    size: { milliCpu: gpu.count * perGpu.milliCpu, memoryMib: gpu.count * perGpu.memoryMib, gpu },
  };
}
