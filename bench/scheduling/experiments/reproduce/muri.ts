import { join } from 'node:path';

import { sampleLines } from '../../traces/input/text.ts';
import { findTraces, numbersOf, readOptionalTable } from './data.ts';
import type { Experiment } from './experiment.ts';
import { compare, loadTrace } from './replays.ts';

const layout = {
  directories: ['muri', 'queueing/muri'],
  publishedAt: ['simulator/trace-data'],
  nameOf(fileName: string, path: string): string | undefined {
    const name = /^(.+)\.csv(?:\.gz)?$/i.exec(fileName)?.[1];
    return name !== undefined && /iteration_time/i.test(sampleLines(path)[0] ?? '') ? name : undefined;
  },
  wanted: 'the CSV files of simulator/trace-data in github.com/Rivendile/Muri',
};

/** 8 nodes of 8 GPUs, and the same GPUs without node boundaries. Only the GPUs limit what runs. */
const nodes = '8x32c256g8gpu';
const pool = '1x256c2048g64gpu';

const settings = [
  { policy: 'srtf', publishedAs: 'srtf', quirks: 'checkpoints=muri,repack=true', cluster: nodes },
  { policy: 'srsf', publishedAs: 'srsf', quirks: 'checkpoints=muri,repack=true', cluster: nodes },
  { policy: 'tiresias', publishedAs: 'tiresias_l', quirks: 'checkpoints=muri,round=true', cluster: pool },
];

/** The mean JCT in the order of `settings`, from the authors' script for Figures 9 and 10. */
const paperResults = [
  { trace: 'trace1', jobs: 1494, jct: [1370603.198, 980140.5699, 3330371.307] },
  { trace: 'trace1_pr', jobs: 1494, jct: [2303543.816, 1801859.995, 6921682.793] },
  { trace: 'trace2', jobs: 5755, jct: [2665607.375, 2213949.687, 7396368.514] },
  { trace: 'trace2_pr', jobs: 5755, jct: [4079154.454, 3384600.437, 10555502.040026] },
  { trace: 'trace3', jobs: 992, jct: [193081.796, 185021.8802, 347213.2481] },
  { trace: 'trace3_pr', jobs: 992, jct: [844394.78, 798057.6829, 2213110.128] },
];

export const muri: Experiment = {
  name: 'muri',
  about: 'preemptive SRTF, SRSF and Tiresias on 64 GPUs, on traces derived from Philly',
  data: layout.wanted,
  citation:
    "Zhao et al., Multi-Resource Interleaving for Deep Learning Training, SIGCOMM'22, Figures 9 and 10",
  quirks: [
    'checkpoints=muri: every running job loses the time of a checkpoint at every event, even if it does not move',
    'repack=true: SRTF and SRSF empty the cluster at every event, and fill it again first-fit',
    'round=true: Tiresias rounds the time of a demotion up to whole seconds',
    `--cluster ${pool}: Tiresias counts GPUs and ignores nodes`,
  ],
  metrics: {
    jct: 'mean JCT, s',
    'last-end': 'makespan from time 0, s',
    'jct-p99': '99th percentile of JCT, s',
  },
  async *run(options) {
    const { warn } = options;
    const { directory, files } = findTraces(layout, options);
    const table = readOptionalTable(
      join(directory, 'published.csv'),
      ['trace', 'policy'],
      (row) => ({
        trace: row.text('trace').replace(/\.csv$/, ''),
        policy: row.text('policy').toLowerCase(),
        values: numbersOf(row, { jct: 'mean_jct_s', 'last-end': 'makespan_s', 'jct-p99': 'p99_jct_s' }),
      }),
      warn,
    );
    for (const { name, path } of files) {
      const text = `muri:${path},iteration-factor=1.015`;
      const onNodes = loadTrace({ text, cluster: nodes }, warn);
      const paper = paperResults.find(
        ({ trace, jobs }) => trace === name && jobs === onNodes.trace.jobs.length,
      );
      for (const [i, { policy, publishedAs, quirks, cluster }] of settings.entries()) {
        if (options.selects?.(policy) === false) continue;
        const row = table?.find((each) => each.trace === name && [publishedAs, policy].includes(each.policy));
        yield await compare(
          {
            trace: name,
            setting: policy,
            metrics: ['jct', 'last-end', 'jct-p99'],
            published: table === undefined ? { jct: paper?.jct[i] } : row?.values,
            exact: {
              policy: `${policy}(${quirks})`,
              traces: [cluster === nodes ? onNodes : loadTrace({ text, cluster }, warn)],
            },
            withoutQuirks: { policy, traces: [onNodes] },
          },
          warn,
        );
      }
    }
  },
};
