import { join } from 'node:path';

import type { Trace } from '../../replay/trace.ts';
import type { CsvRow } from '../../traces/rows.ts';
import { matchesNothing } from '../../traces/unused.ts';
import { findTraces, numbersOf, readOptionalTable, swfNameOf } from './data.ts';
import type { Experiment } from './experiment.ts';
import { compare, loadTrace, type LoadedTrace } from './replays.ts';

const layout = {
  directories: ['easy-kth', 'queueing/easy-kth'],
  publishedAt: ['experiments/data/KTH-SP2/swf_unfiltered'],
  nameOf: swfNameOf,
  wanted:
    'SWF logs (*.swf, *.swf.gz), such as KTH-SP2 from the Parallel Workloads Archive, which is experiments/data/KTH-SP2 in github.com/jad-darrous/predictsim',
};

/** By the authors' names of the predictor and the corrector. */
const predictions = new Map([
  ['reqtime', []],
  ['clairvoyant', ['clairvoyant=true']],
  ['double_reqtime', ['prediction=double']],
  ['tsafrir reqtime', ['prediction=tsafrir']],
  ['tsafrir tsafrir', ['prediction=tsafrir', 'correction=tsafrir']],
  ['tsafrir recursive_doubling', ['prediction=tsafrir', 'correction=doubling']],
]);

const policiesByScheduler = new Map([
  ['easy_backfill_scheduler', 'easy'],
  ['easy_prediction_backfill_scheduler', 'easy'],
  ['easy_sjbf_scheduler', 'easy-sjbf'],
  ['easy_plus_plus_scheduler', 'easy-sjbf'],
]);

interface Published {
  /** The number of jobs, which identifies the log. */
  readonly jobs: number | undefined;
  readonly setting: string;
  readonly values: Readonly<Record<string, number>>;
}

/** Mean flow time and mean bounded slowdown, in the order of `predictions`, from the authors' repository. */
const kthResults = {
  easy: [
    [15696.798181, 92.57653973],
    [15187.607703, 71.72238511],
    [14900.169411, 79.93025109],
    [14647.138794, 65.72358944],
    [16041.518942, 85.44290559],
    [15352.415259, 76.92244232],
  ],
  'easy-sjbf': [
    [14764.002668, 69.40540058],
    [14295.946842, 49.84771893],
    [14063.917594, 58.91253224],
    [14513.686633, 62.85688273],
    [15095.780029, 63.50067717],
    [15085.663003, 64.52747422],
  ],
} as const;
const kthJobs = 28_481;

const settings = (['easy', 'easy-sjbf'] as const).flatMap((policy) =>
  [...predictions].map(([prediction, parameters], i) => {
    const [jct, slowdown] = kthResults[policy][i]!;
    return {
      policy,
      parameters,
      setting: `${policy} ${prediction}`,
      jobs: kthJobs,
      values: { jct, slowdown },
    };
  }),
);

export const easyKth: Experiment = {
  name: 'easy-kth',
  about: 'EASY backfilling with run-time predictions, on the KTH-SP2 log',
  data: layout.wanted,
  citation:
    "Gaussier, Glesser, Reis and Trystram, Improving Backfilling by using Machine Learning to Predict Running Times, SC'15",
  quirks: ['events=serial: the events of one second are handled one at a time, submissions before ends'],
  metrics: { slowdown: 'mean bounded slowdown', jct: 'mean flow time, s' },
  async *run(options) {
    const { warn } = options;
    const { directory, files } = findTraces(layout, options);
    const table = readOptionalTable(
      join(directory, 'published.csv'),
      ['scheduler', 'predictor', 'corrector'],
      publishedOf,
      warn,
    );
    const seen: (LoadedTrace & { name: string })[] = [];
    for (const { name, path } of files) {
      const loaded = loadTrace({ text: `swf:${path},overruns=cut,missing-estimates=drop` }, (line) => {
        // The user did not choose these options, and the log may be filtered already.
        if (!line.includes(matchesNothing)) warn(line);
      });
      const twin = seen.find(({ trace }) => hasSameJobs(trace, loaded.trace));
      if (twin !== undefined) {
        warn(`skipped ${name}: after filtering, it has the same jobs as ${twin.name}`);
        continue;
      }
      seen.push({ name, ...loaded });
      const count = loaded.trace.jobs.length;
      const rows = [...(table ?? []), ...settings].filter(({ jobs = count }) => jobs === count);
      if (table !== undefined && rows.length === 0)
        warn(`${name} has ${count} jobs, which is the length of no row of published.csv`);
      for (const { policy, parameters, setting } of settings) {
        if (options.selects?.(setting) === false) continue;
        const traces = [loaded];
        yield await compare(
          {
            trace: name,
            setting,
            metrics: ['slowdown', 'jct'],
            published: rows.find((row) => row.setting === setting)?.values,
            exact: { policy: `${policy}(${[...parameters, 'events=serial'].join(',')})`, traces },
            withoutQuirks: {
              policy: parameters.length === 0 ? policy : `${policy}(${parameters.join(',')})`,
              traces,
            },
          },
          warn,
        );
      }
    }
  },
};

function publishedOf(row: CsvRow): Published {
  const predictor = row.hasValue('predictor') ? row.text('predictor').replace('predictor_', '') : 'reqtime';
  const prediction = predictor === 'tsafrir' ? `tsafrir ${row.text('corrector')}` : predictor;
  return {
    jobs: row.hasValue('length') ? row.number('length') : undefined,
    setting: `${policiesByScheduler.get(row.text('scheduler'))} ${prediction}`,
    values: numbersOf(row, { jct: 'avgft', slowdown: 'avgbsld' }),
  };
}

function hasSameJobs(a: Trace, b: Trace): boolean {
  const fields = ['tenant', 'submitMillis', 'podCount', 'runMillis', 'estimateMillis'] as const;
  return (
    JSON.stringify(a.nodes) === JSON.stringify(b.nodes) &&
    a.jobs.length === b.jobs.length &&
    a.jobs.every((job, i) => fields.every((field) => job[field] === b.jobs[i]![field]))
  );
}
