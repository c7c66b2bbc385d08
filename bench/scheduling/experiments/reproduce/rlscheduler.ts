import { join } from 'node:path';

import { findTraces, numbersOf, readOptionalTable, swfNameOf } from './data.ts';
import type { Experiment } from './experiment.ts';
import { compare, loadTrace } from './replays.ts';

const layout = {
  directories: ['rlscheduler', 'queueing/rlscheduler'],
  publishedAt: ['data'],
  nameOf: swfNameOf,
  wanted:
    'SWF logs (*.swf, *.swf.gz), such as data/lublin_256.swf in github.com/DIR-LAB/deep-batch-scheduler',
};

const orders = ['fcfs', 'wfp3', 'unicep', 'sjf', 'f1'];
const windowJobs = 1024;
/** The first job of each window, from 0, as the authors' code samples them with seed 1 from 10,000 jobs. */
const paperWindows = [1981, 2756, 4299, 8850, 3316, 2714, 5228, 7762, 4022, 7085];

/** The mean bounded slowdown in the order of `orders`, without and with backfilling, from the authors' README. */
const paperResults = {
  trace: 'lublin_256',
  jobs: 10_000,
  slowdowns: [
    [7273.77, 19753.53, 22274.74, 277.35, 258.37],
    [235.82, 133.87, 307.23, 73.31, 75.07],
  ],
};

export const rlscheduler: Experiment = {
  name: 'rlscheduler',
  about: 'five queue orders with and without backfilling, on ten windows of 1,024 jobs of the Lublin model',
  data: layout.wanted,
  citation:
    "Zhang et al., RLScheduler: An Automated HPC Batch Job Scheduler Using Reinforcement Learning, SC'20",
  quirks: [
    'committed: the first job in the order stays chosen until it starts, and events are handled one at a time',
    'backfill=true: a job is backfilled only if it ends strictly before the chosen job is expected to start',
    'wait=unset: WFP3 and UNICEP see -1 minus the submission time in place of the time waited, and F1 counts from the start of the log',
  ],
  metrics: { slowdown: 'mean bounded slowdown' },
  async *run(options) {
    const { warn } = options;
    const { directory, files } = findTraces(layout, options);
    const traceOf = (text: string): string => swfNameOf(text) ?? text;
    const table = readOptionalTable(
      join(directory, 'published.csv'),
      ['trace', 'backfill'],
      (row) => ({
        trace: traceOf(row.text('trace')),
        backfill: row.wholeNumber('backfill'),
        values: numbersOf(row, Object.fromEntries(orders.map((order) => [order, order]))),
      }),
      warn,
    );
    const windows = readOptionalTable(
      join(directory, 'windows.csv'),
      ['trace', 'first_job_index'],
      (row) => ({
        trace: traceOf(row.text('trace')),
        window: row.has('window') ? row.text('window') : '',
        first: row.wholeNumber('first_job_index'),
      }),
      warn,
    );
    for (const { name, path } of files) {
      const text = `swf:${path},size=allocated,estimates=exact`;
      const count = loadTrace({ text }, warn).trace.jobs.length;
      const listed = new Map(
        windows
          ?.filter(({ trace }) => trace === name)
          .map(({ window, first }) => [`${window} ${first}`, first]),
      );
      const firsts = listed.size > 0 ? [...listed.values()] : windowsFor(name, count, warn);
      const traces = firsts.map((first) =>
        loadTrace({ text: `${text},skip=${first},first=${windowJobs}` }, warn),
      );
      const isPaper = table === undefined && name === paperResults.trace && count === paperResults.jobs;
      for (const backfill of [0, 1]) {
        const row = table?.find((each) => each.trace === name && each.backfill === backfill);
        for (const [i, order] of orders.entries()) {
          const setting = backfill === 1 ? `${order} with backfilling` : order;
          if (options.selects?.(setting) === false) continue;
          yield await compare(
            {
              trace: name,
              setting,
              metrics: ['slowdown'],
              published: { slowdown: isPaper ? paperResults.slowdowns[backfill]![i] : row?.values[order] },
              exact: { policy: `committed(order=${order},backfill=${backfill === 1},wait=unset)`, traces },
              withoutQuirks: { policy: backfill === 1 ? `easy(order=${order})` : order, traces },
            },
            warn,
          );
        }
      }
    }
  },
};

/** Returns the paper's windows, or consecutive ones if the trace is too short for them. */
function windowsFor(name: string, jobCount: number, warn: (line: string) => void): readonly number[] {
  if (Math.max(...paperWindows) + windowJobs <= jobCount) return paperWindows;
  const length = Math.max(1, Math.floor(jobCount / windowJobs));
  warn(
    `${name} has only ${jobCount} jobs, too few for the paper's windows: using ${length} from its beginning`,
  );
  return Array.from({ length }, (_, i) => i * windowJobs);
}
