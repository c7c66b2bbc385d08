import type { Command } from 'commander';

import { metrics, type Metric } from '../../../../bench/scheduling/replay/metrics.ts';
import type { ReplayReport } from '../../../../bench/scheduling/replay/replay.ts';
import {
  holm,
  standardDeviation,
  meanOf,
  pairedDifference,
} from '../../../../bench/scheduling/statistics/paired-difference.ts';
import { must } from '../../../base/assert.ts';
import { packageVersion } from '../../../host/program.ts';
import { textTable } from '../../output/tables.ts';
import { addRunOptions, plansOf, runAll, tracesHelp, type RunOptions, type Runs } from './run-options.ts';

/** Below it a difference is taken for more than chance. */
const significant = 0.05;

/** `drydock bench replay`: what policies make of a trace. */
export function addReplayCommand(bench: Command): void {
  addRunOptions(bench.command('replay'))
    .description('play a trace with the scheduler itself, in virtual time, and tell what came of it')
    .addHelpText(
      'after',
      `${tracesHelp}

Examples:
  drydock bench replay
  drydock bench replay --trace openb:gpu-v2023/csv --policies fgd,best-fit --out results
  drydock bench replay --trace swf:LCG.swf.gz,first=10000 --policies ./mine.ts,kube-default`,
    )
    .action(async (options: RunOptions) => {
      const runs = await runAll(plansOf(options), options);
      await writeOut(options, runs, options.faults === true);
      process.stdout.write(options.json === true ? jsonOf(runs.reports) : `${meansTable(runs.reports)}\n`);
    });
}

/** `drydock bench compare`: whether one policy is better than another, or it was chance. */
export function addCompareCommand(bench: Command): void {
  addRunOptions(bench.command('compare'))
    .description('compare policies on the same traces, seed by seed, with the first of them')
    .addHelpText(
      'after',
      `
Each metric is told as the mean of the first policy, and of the others as the mean difference from it, with an interval that
95 % of resampled means lie in. A star marks what is hardly chance (p < 0.05 by exchanging signs, after Holm's correction).
With --faults the same is told of what faults cost each policy, against its own run without them.
${tracesHelp}

Examples:
  drydock bench compare --policies kube-default,most-allocated,least-allocated --seeds 1..10
  drydock bench compare --trace philly:philly.csv,window=5000 --policies best-fit,fgd --seeds 1..10 --faults`,
    )
    .action(async (options: RunOptions) => {
      const calm = await runAll(plansOf(options, false), options);
      await writeOut(options, calm, false);
      const stormy = options.faults === true ? await runAll(plansOf(options, true), options) : undefined;
      if (options.json === true) {
        process.stdout.write(jsonOf([...calm.reports, ...(stormy?.reports ?? [])]));
        return;
      }
      process.stdout.write(`${differencesTable(calm.reports)}\n`);
      if (stormy !== undefined)
        process.stdout.write(`\nWhat faults cost:\n${regretTable(calm.reports, stormy.reports)}\n`);
    });
}

async function writeOut(options: RunOptions, { reports, trace }: Runs, withFaults: boolean): Promise<void> {
  if (options.out === undefined) return;
  // Loaded on demand, because most runs write no files.
  const { writeResults } = await import('../../../../bench/scheduling/report/results-directory.ts');
  writeResults(
    options.out,
    {
      command: `drydock ${process.argv.slice(2).join(' ')}`,
      drydock: packageVersion(),
      node: process.version,
      trace: options.trace,
      traceSha256: trace.sha256,
      nodes: trace.nodes,
      jobs: trace.jobs,
      policies: [...new Set(reports.map(({ policy }) => policy))],
      seeds: [...new Set(reports.map(({ seed }) => seed))],
      withFaults,
    },
    reports,
  );
}

function jsonOf(reports: readonly ReplayReport[]): string {
  const short = reports.map(({ jobs: _jobs, samples: _samples, ...report }) => report);
  return `${JSON.stringify(short, null, 2)}\n`;
}

function groupsOf(reports: readonly ReplayReport[]): readonly (readonly [string, readonly ReplayReport[]])[] {
  const names = [...new Set(reports.map(({ policy }) => policy))];
  return names.map((name) => [name, reports.filter(({ policy }) => policy === name)]);
}

function told(reports: readonly ReplayReport[]): readonly Metric[] {
  return metrics.filter(({ name }) => reports.some((report) => (report.metrics[name] ?? 0) !== 0));
}

function valuesOf(reports: readonly ReplayReport[], { name }: Metric): readonly number[] {
  return reports.flatMap((report) => report.metrics[name] ?? []);
}

function meansTable(reports: readonly ReplayReport[]): string {
  const groups = groupsOf(reports);
  const rows = told(reports).map((metric) => [
    `${metric.name}, ${metric.unit}`,
    ...groups.map(([, own]) => withSpread(valuesOf(own, metric))),
  ]);
  const speed = [
    'decisions/s',
    ...groups.map(([, own]) => meanOf(own.map((each) => each.decisionsPerSecond)).toFixed(0)),
  ];
  const hashes = [
    'decision hash',
    ...groups.map(([, own]) =>
      own
        .map((each) => each.decisionHash.slice(0, 12))
        .slice(0, 2)
        .join(' '),
    ),
  ];
  return textTable(['', ...groups.map(([name]) => name.toUpperCase())], [...rows, speed, hashes]);
}

function differencesTable(reports: readonly ReplayReport[]): string {
  const [first, ...others] = groupsOf(reports);
  const [baseName, base] = must(first, 'something was played');
  const chosen = told(reports);
  const differences = chosen.map((metric) =>
    others.map(([, own]) => {
      const [a, b] = [valuesOf(own, metric), valuesOf(base, metric)];
      return a.length === b.length && a.length > 0 ? pairedDifference(a, b) : undefined;
    }),
  );
  const ps = holm(differences.flat().map((difference) => difference?.p ?? 1));
  const rows = chosen.map((metric, row) => [
    `${metric.name}, ${metric.unit}`,
    withSpread(valuesOf(base, metric)),
    ...differences[row]!.map((difference, column) => {
      if (difference === undefined) return '-';
      const star = ps[row * others.length + column]! < significant ? ' *' : '';
      return `${signed(difference.mean)} [${signed(difference.from)}, ${signed(difference.to)}]${star}`;
    }),
  ]);
  return textTable(['', baseName.toUpperCase(), ...others.map(([name]) => name.toUpperCase())], rows);
}

/** How much worse, or better, each policy is when things go wrong, on the same traces. */
function regretTable(calm: readonly ReplayReport[], stormy: readonly ReplayReport[]): string {
  const groups = groupsOf(stormy);
  const rows = told(stormy).map((metric) => [
    `${metric.name}, ${metric.unit}`,
    ...groups.map(([name, own]) => {
      const before = valuesOf(must(groupsOf(calm).find(([each]) => each === name))[1], metric);
      const after = valuesOf(own, metric);
      if (before.length !== after.length || after.length === 0) return '-';
      const { mean, from, to } = pairedDifference(after, before);
      return `${signed(mean)} [${signed(from)}, ${signed(to)}]`;
    }),
  ]);
  return textTable(['', ...groups.map(([name]) => name.toUpperCase())], rows);
}

function short(value: number): string {
  if (Math.abs(value) < 1e-9) return '0';
  return Math.abs(value) >= 1000 ? value.toFixed(0) : value.toPrecision(3);
}

function signed(value: number): string {
  return value > 0 ? `+${short(value)}` : short(value);
}

function withSpread(values: readonly number[]): string {
  if (values.length === 0) return '-';
  return values.length === 1
    ? short(values[0]!)
    : `${short(meanOf(values))} ± ${short(standardDeviation(values))}`;
}
