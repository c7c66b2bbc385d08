import { writeFileSync } from 'node:fs';

import { SingleBar } from 'cli-progress';
import type { Command } from 'commander';

import {
  prepareTrace,
  runFgd,
  type FgdRun,
} from '../../../../bench/scheduling/experiments/fgd/experiment.ts';
import {
  distance,
  readPublishedRuns,
  type PublishedRun,
} from '../../../../bench/scheduling/experiments/fgd/published.ts';
import { standardDeviation, meanOf } from '../../../../bench/scheduling/statistics/paired-difference.ts';
import {
  nodeListPath,
  openbPodLists,
  podListPath,
  readOpenbNodes,
  readOpenbPods,
} from '../../../../bench/scheduling/traces/openb.ts';
import type { Rows } from '../../../../bench/scheduling/traces/rows.ts';
import type { Profile } from '../../../scheduler/framework.ts';
import { UserError } from '../../../base/user-error.ts';
import { policiesNamed, policyNames } from '../../../../bench/scheduling/load-policy.ts';
import { seedCount, parseSeeds, seedsIn } from '../../../../sim/node/seeds.ts';
import { textTable } from '../../output/tables.ts';
import { tieBreakNamed, tieBreakOption } from './tie-break-option.ts';

interface FgdOptions {
  readonly trace: string;
  readonly lists: string;
  readonly policies: string;
  readonly seeds: string;
  readonly tieBreak?: string;
  readonly published?: string;
  readonly csv?: string;
  readonly json?: boolean;
}

/** One run, and what the authors had for it. */
interface NamedRun extends FgdRun {
  readonly list: string;
  readonly policy: string;
  readonly seed: number;
  readonly published: PublishedRun | undefined;
}

const gpuPolicies = 'random,dot-product,gpu-clustering,gpu-packing,best-fit,fgd';

/** `drydock bench fgd`: a published experiment, to be had again or to be changed. */
export function addFgdCommand(bench: Command): void {
  bench
    .command('fgd')
    .description(
      'how much of its GPUs a cluster can give away: the experiment of "Beware of Fragmentation" (ATC 2023)',
    )
    .requiredOption('--trace <dir>', 'where the tables openb_*.csv of the cluster trace gpu-v2023 are')
    .option('--lists <names>', 'lists of pods in it: default, cpu050 …, or all', 'default')
    .option('--policies <names>', `which policies, of ${policyNames}`, gpuPolicies)
    .option(
      '--seeds <range>',
      'each makes an order in which pods come; 42..51 are those of the paper',
      '42..42',
    )
    .option(...tieBreakOption)
    .option('--published <dir>', 'compare with the results of the authors, analysis_*_discrete.csv')
    .option('--csv <file>', 'write all curves there')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
Pods come one by one until they have asked for 130 % of the GPUs, and stay; those that do not fit are dropped.

Examples:
  drydock bench fgd --trace openb
  drydock bench fgd --trace openb --lists all --seeds 42..51 --csv curves.csv
  drydock bench fgd --trace openb --policies fgd,best-fit --tie-break random    # what remains of it by the usual tie-break`,
    )
    .action((options: FgdOptions) => {
      const runs = runAll(options);
      if (options.csv !== undefined) writeFileSync(options.csv, curvesOf(runs));
      const withoutCurves = (name: string, value: unknown): unknown =>
        name === 'columns' || name === 'published' ? undefined : value;
      const text = options.json === true ? JSON.stringify(runs, withoutCurves, 2) : render(runs);
      process.stdout.write(`${text}\n`);
    });
}

function runAll({ trace: folder, ...options }: FgdOptions): readonly NamedRun[] {
  const tieBreak = tieBreakNamed(options.tieBreak);
  const policies = policiesNamed(options.policies).map((policy): Profile => ({
    ...policy,
    tieBreak: tieBreak ?? policy.tieBreak,
  }));
  const seeds = parseSeeds(options.seeds, undefined);
  const known = openbPodLists(folder);
  const lists = options.lists === 'all' ? known : options.lists.split(',').map((name) => name.trim());
  const missing = lists.find((name) => !known.includes(name));
  if (missing !== undefined) {
    throw new UserError(
      `${folder} has no list of pods ${JSON.stringify(missing)}: choose from ${known.join(', ')}`,
      {
        exitCode: 2,
      },
    );
  }
  const published = options.published === undefined ? [] : readPublishedRuns(options.published);
  const nodes = goodRowsOf(readOpenbNodes, nodeListPath(folder, 'gpu'));
  // All of them first: nobody wants to hear of a bad one after an hour.
  const podLists = lists.map((list) => [list, goodRowsOf(readOpenbPods, podListPath(folder, list))] as const);
  const bar = process.stderr.isTTY
    ? new SingleBar({ format: '{name} {bar} {percentage} %, {eta_formatted} to go', clearOnComplete: true })
    : undefined;
  const runs: NamedRun[] = [];
  bar?.start(lists.length * policies.length * seedCount(seeds), 0, { name: '' });
  try {
    for (const [list, pods] of podLists) {
      const trace = prepareTrace(nodes, pods);
      for (const policy of policies) {
        for (const seed of seedsIn(seeds)) {
          bar?.update(runs.length, { name: `${list} ${policy.name} ${seed}` });
          const theirs = published.find(
            (each) => each.list === list && each.policy === policy.name && each.seed === seed,
          );
          runs.push({ list, policy: policy.name, seed, ...runFgd(trace, policy, seed), published: theirs });
        }
      }
    }
  } finally {
    bar?.stop();
  }
  return runs;
}

/** Says what is left out. */
function goodRowsOf<T>(read: (path: string) => Rows<T>, path: string): readonly T[] {
  const { rows, bad } = read(path);
  if (bad.count > 0)
    process.stderr.write(`${path}: ${bad.count} bad rows are left out: ${bad.examples.join('; ')}\n`);
  return rows;
}

/** A line for each list and policy: means over the seeds. */
function render(runs: readonly NamedRun[]): string {
  const nameOf = ({ list, policy }: NamedRun): string => `${list} ${policy}`;
  const groups = [...new Set(runs.map(nameOf))].map((name) => runs.filter((run) => nameOf(run) === name));
  const isCompared = runs.some(({ published }) => published !== undefined);
  const rows = groups.map((group) => {
    const [{ list, policy }] = group as [NamedRun];
    const row = [
      list,
      policy,
      group.length,
      withSpread(group.map(({ allocatedPercent }) => allocatedPercent)),
      withSpread(group.map(({ columns }) => columns.at(-1)?.fragmentedPercent ?? 0)),
    ];
    if (!isCompared) return row;
    const theirs = group.flatMap(({ published }) => published ?? []);
    const last = theirs.flatMap(({ curves }) => [...curves.allocatedPercent.values()].at(-1) ?? []);
    const off = group.flatMap(({ columns, published }) =>
      published === undefined ? [] : [distance(columns, published, 'allocatedPercent')],
    );
    return [
      ...row,
      last.length === 0 ? '-' : withSpread(last),
      off.length === 0 ? '-' : Math.max(...off).toFixed(3),
    ];
  });
  const head = ['PODS', 'POLICY', 'RUNS', 'GPUS GIVEN %', 'OF NO USE %'];
  return textTable(isCompared ? [...head, 'PUBLISHED %', 'CURVES APART BY'] : head, rows);
}

/** `95.39 ± 0.08`: mean and standard deviation. */
function withSpread(values: readonly number[]): string {
  const mean = meanOf(values).toFixed(2);
  return values.length === 1 ? mean : `${mean} ± ${standardDeviation(values).toFixed(2)}`;
}

function curvesOf(runs: readonly NamedRun[]): string {
  const head =
    'pods,policy,seed,arrived_percent,allocated_percent,fragmented_percent,fragmented_of_free_percent';
  const lines = runs.flatMap(({ list, policy, seed, columns }) =>
    columns.map((column) =>
      [
        list,
        policy,
        seed,
        column.arrivedPercent,
        column.allocatedPercent,
        column.fragmentedPercent,
        column.fragmentedOfFreePercent,
      ].join(','),
    ),
  );
  return `${[head, ...lines].join('\n')}\n`;
}
