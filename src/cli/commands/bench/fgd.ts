import { SingleBar } from 'cli-progress';
import type { Command } from 'commander';

import { sweepFgd, type NamedRun } from '../../../../bench/scheduling/experiments/fgd/sweep.ts';
import { distance } from '../../../../bench/scheduling/experiments/fgd/published.ts';
import { standardDeviation, meanOf } from '../../../../bench/scheduling/statistics/summary.ts';
import { usageError } from '../../../host/options.ts';
import { loadPolicy } from '../../../host/policies/load-policy.ts';
import { splitPolicies } from '../../../host/policies/policy-text.ts';
import type { PolicySource, TieBreak } from '../../../scheduler/framework.ts';
import { defaultSeed, parseSeeds, seedsIn } from '../../../../sim/runner/seeds.ts';
import { textTable } from '../../output/tables.ts';
import { metricFilesOf, parseMetric } from './run-options.ts';
import { parseTieBreak, tieBreakOption } from './tie-break-option.ts';
import { checkOutputs, writeOutput } from '../../../host/files/output-path.ts';
import { addSeedsOptions } from '../../flags/seed-options.ts';

interface FgdOptions {
  readonly trace: string;
  readonly lists: string;
  readonly policies: string;
  readonly seeds?: string;
  readonly tieBreak?: string;
  readonly metrics?: string;
  readonly published?: string;
  readonly csv?: string;
  readonly json?: boolean;
}

const gpuPolicies = 'random,dot-product,gpu-clustering,gpu-packing,best-fit,fgd';

/** Adds `drydock bench fgd`. */
export function addFgdCommand(bench: Command): void {
  const command = bench
    .command('fgd')
    .description(
      'measure GPU allocation and fragmentation with the experiment of "Beware of Fragmentation" (ATC 2023)',
    )
    .requiredOption('--trace <dir>', "directory with the openb_*.csv files of Alibaba's gpu-v2023 trace")
    .option(
      '--lists <names>',
      'comma-separated pod lists of the trace, such as default or cpu050, or all',
      'default',
    )
    .option(
      '--policies <policies>',
      'comma-separated placement policies: names from `drydock policy list`, or files',
      gpuPolicies,
    );
  addSeedsOptions(command, 'seeds, which determine the arrival order; the paper uses 42..51')
    .option(...tieBreakOption)
    .option(
      '--metrics <names>',
      'comma-separated metrics of a replay, or .ts or .js files with your own; one pod arrives each second',
    )
    .option('--published <dir>', 'directory with the published analysis_*_discrete.csv files to compare with')
    .option('--csv <file>', 'write all curves to this CSV file')
    .option('--json', 'print JSON')
    .addHelpText(
      'after',
      `
Pods arrive one at a time until they request 130% of the GPUs, and never leave. A pod that does not fit is dropped.

Examples:
  drydock bench fgd --trace openb
  drydock bench fgd --trace openb --lists all --seeds 42..51 --csv curves.csv
  drydock bench fgd --trace openb --policies fgd,best-fit --tie-break random    # break ties as kube-scheduler does`,
    )
    .action(async (options: FgdOptions) => {
      checkOutputs({ flag: '--csv', path: options.csv });
      const runs = await runAll(options);
      if (options.csv !== undefined) writeOutput({ flag: '--csv', path: options.csv }, curvesOf(runs));
      const withoutCurves = (name: string, value: unknown): unknown =>
        name === 'columns' || name === 'published' ? undefined : value;
      const text = options.json === true ? JSON.stringify(runs, withoutCurves, 2) : render(runs);
      process.stdout.write(`${text}\n`);
    });
}

async function loadPlacement(text: string, tieBreak: TieBreak | undefined): Promise<PolicySource> {
  const { name, create } = await loadPolicy(text);
  const trial = create();
  trial.dispose?.();
  if (trial.queue !== undefined) {
    throw usageError(
      `policy ${name} has a queue policy, but no pod waits in this experiment: name only a placement policy, or use \`drydock bench replay\``,
    );
  }
  return { name, create: (seed) => ({ ...create(seed), ...(tieBreak !== undefined && { tieBreak }) }) };
}

async function runAll(options: FgdOptions): Promise<readonly NamedRun[]> {
  const tieBreak = parseTieBreak(options.tieBreak);
  const policies = await Promise.all(
    splitPolicies(options.policies).map((text) => loadPlacement(text, tieBreak)),
  );
  const metrics = options.metrics?.split(',').map((name) => parseMetric(name.trim()));
  metricFilesOf(metrics);
  const bar = process.stderr.isTTY
    ? new SingleBar({ format: '{name} {bar} {percentage} %, {eta_formatted} left', clearOnComplete: true })
    : undefined;
  try {
    return sweepFgd({
      directory: options.trace,
      lists: options.lists,
      policies,
      metrics,
      seeds: [...seedsIn(parseSeeds(options.seeds ?? defaultSeed, undefined))],
      publishedDirectory: options.published,
      onWarning: (line) => process.stderr.write(`${line}\n`),
      onProgress: (name, done, total) =>
        done === 0 ? bar?.start(total, 0, { name }) : bar?.update(done, { name }),
    });
  } finally {
    bar?.stop();
  }
}

/** Renders one row per pod list and policy, with means over the seeds. */
function render(runs: readonly NamedRun[]): string {
  const nameOf = ({ list, policy }: NamedRun): string => `${list} ${policy}`;
  const groups = [...new Set(runs.map(nameOf))].map((name) => runs.filter((run) => nameOf(run) === name));
  const isCompared = runs.some(({ published }) => published !== undefined);
  const metrics = Object.keys(runs[0]?.metrics ?? {});
  const rows = groups.map((group) => {
    const [{ list, policy }] = group as [NamedRun];
    const row = [
      list,
      policy,
      group.length,
      withSpread(group.map(({ allocatedPercent }) => allocatedPercent)),
      withSpread(group.map(({ columns }) => columns.at(-1)?.fragmentedPercent ?? 0)),
      ...metrics.map((name) => withSpread(group.flatMap((run) => run.metrics![name] ?? []))),
    ];
    if (!isCompared) return row;
    const publishedRuns = group.flatMap(({ published }) => published ?? []);
    const last = publishedRuns.flatMap(({ curves }) => [...curves.allocatedPercent.values()].at(-1) ?? []);
    const distances = group.flatMap(({ columns, published }) =>
      published === undefined ? [] : [distance(columns, published, 'allocatedPercent')],
    );
    return [...row, withSpread(last), distances.length === 0 ? '-' : Math.max(...distances).toFixed(3)];
  });
  const head = [
    'PODS',
    'POLICY',
    'RUNS',
    'ALLOCATED %',
    'FRAGMENTED %',
    ...metrics.map((name) => name.toUpperCase()),
  ];
  return textTable(isCompared ? [...head, 'PUBLISHED %', 'MAX DISTANCE'] : head, rows);
}

/** Formats the mean and standard deviation, as in `95.39 ± 0.08`. */
function withSpread(values: readonly number[]): string {
  if (values.length === 0) return '-';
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
