import { readdirSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../../../src/base/user-error.ts';
import { readUserText } from '../../../../src/host/files/input-file.ts';
import { meanOf } from '../../statistics/summary.ts';
import { polluxSource } from '../../traces/formats/pollux/pollux.ts';
import { statOf } from '../../traces/input/files.ts';
import { readCsv } from '../../traces/rows.ts';
import { findTraces, readOptionalTable } from './data.ts';
import { valueOf, type Experiment, type Result } from './experiment.ts';
import { compare, loadTrace, shippedPolicy } from './replays.ts';

const roundSeconds = 60;
const policies = { tiresias: 'tiresias-rounds', optimus: 'optimus', pollux: shippedPolicy('pollux') };

/** Each load is a directory of workloads. */
const layout = {
  directories: ['pollux', 'simulator', 'adaptdl/simulator'],
  tracesAreDirectories: true,
  nameOf(fileName: string, path: string): string | undefined {
    const load = fileName === 'workloads' ? '1.0' : /^workloads-(\d+(?:\.\d+)?)$/.exec(fileName)?.[1];
    return load !== undefined && workloadsIn(path).length > 0 ? `load-${load}` : undefined;
  },
  wanted: `workloads/ and traces/, such as ${polluxSource}`,
};

export const pollux: Experiment = {
  name: 'pollux',
  about: 'Pollux, Tiresias and Optimus with elastic training jobs on 64 GPUs, by load',
  data: layout.wanted,
  citation:
    "Qiao et al., Pollux: Co-adaptive Cluster Scheduling for Goodput-Optimized Deep Learning, OSDI'21, Figure 8a",
  quirks: [
    'fixed=true,delay=N: the policy runs at whole minutes of the workload, even while the cluster is idle',
    'epochs=rounded: the time to the end of each epoch is rounded to whole seconds',
  ],
  notes: [
    "The policy pollux knows each job's true throughput for every placement and batch size. The original fits a model to the step times that it has observed.",
    'It gets the exact gradient noise scale of the current epoch and batch size, which a real job must estimate. It sees neither later epochs nor the remaining work.',
    'It searches by dynamic programming. The original searches at random, so its published values cannot be matched exactly.',
  ],
  metrics: { jct: 'mean JCT over the workloads, s' },
  async *run(options) {
    const { warn } = options;
    const { directory, files } = findTraces(layout, options);
    const loads = files.map((file) => ({ ...file, load: file.name.slice('load-'.length) }));
    for (const { name, path, load } of loads.toSorted((a, b) => Number(a.load) - Number(b.load))) {
      for (const [setting, policy] of Object.entries(policies)) {
        if (options.selects?.(setting) === false) continue;
        const published = publishedMeans(directory, load, setting, warn);
        const results: Result[] = [];
        const isPollux = setting === 'pollux';
        for (const workload of workloadsIn(path)) {
          const file = join(path, `${workload}.csv`);
          const text = `pollux:${file}${isPollux ? ',batch=adaptive' : ''}`;
          const rounded = loadTrace({ text: `${text},epochs=rounded` }, warn);
          const comparison = {
            trace: name,
            setting,
            metrics: ['jct'] as const,
            published: { jct: published.get(workload) },
            exact: { policy: `${policy}(fixed=true,delay=${delayOf(file)})`, traces: [rounded] },
            withoutQuirks: { policy, traces: [loadTrace({ text }, warn)] },
          };
          results.push(await compare(comparison, warn));
        }
        yield averaged(results, isPollux);
      }
    }
  },
};

function workloadsIn(directory: string): readonly string[] {
  return readdirSync(directory)
    .flatMap((file) => /^(workload-.+)\.csv$/.exec(file)?.[1] ?? [])
    .toSorted();
}

/** Returns the seconds from the first submission to the next round. There is no round at time 0. */
function delayOf(path: string): number {
  const first = readCsv(path, ['time'], (row) => row.number('time')).rows.reduce((a, b) => Math.min(a, b));
  return roundSeconds * Math.max(1, Math.ceil(first / roundSeconds)) - first;
}

/** Returns the mean JCT by workload, from the authors' summary or else from published.csv. */
function publishedMeans(
  directory: string,
  load: string,
  setting: string,
  warn: (line: string) => void,
): ReadonlyMap<string, number> {
  const path = join(directory, 'results-jobload', `${setting}-${load}`, 'summary.json');
  if (statOf(path) === undefined) {
    const rows = readOptionalTable(
      join(directory, 'published.csv'),
      setting === 'pollux' ? ['load', 'workload'] : ['load', 'workload', setting],
      (row) =>
        row.number('load') === Number(load) && row.hasValue(setting)
          ? [[`workload-${row.text('workload')}`, row.number(setting)] as const]
          : [],
      warn,
    );
    return new Map(rows?.flat());
  }
  try {
    const { jcts } = JSON.parse(readUserText(path)) as {
      jcts: Record<string, Record<string, number>>;
    };
    return new Map(Object.entries(jcts).map(([workload, byJob]) => [workload, meanOf(Object.values(byJob))]));
  } catch (error) {
    if (error instanceof UserError) throw error;
    throw new UserError(`cannot use ${path}: expected JSON with the field jcts`, { cause: error });
  }
}

function averaged(results: readonly Result[], isRandom: boolean): Result {
  const mean = (field: 'published' | 'ours' | 'withoutQuirks'): number =>
    meanOf(results.map(({ values }) => values[0]![field] ?? NaN));
  const published = mean('published');
  const value = valueOf(
    'jct',
    Number.isNaN(published) ? undefined : published,
    mean('ours'),
    mean('withoutQuirks'),
  );
  return {
    ...results[0]!,
    values: [isRandom ? { ...value, matches: null } : value],
    commands: results.flatMap(({ commands }) => commands),
    commandsWithoutQuirks: results.flatMap(({ commandsWithoutQuirks }) => commandsWithoutQuirks),
  };
}
