import type { Command } from 'commander';

import type { PoolResults } from '../../../../bench/scheduling/replay/pool.ts';
import type { ReplayReport } from '../../../../bench/scheduling/replay/replay.ts';
import { packageVersion } from '../../../host/program.ts';
import { differencesTable, faultCostTable, meansTable } from './result-tables.ts';
import { addRunOptions, createPlans, runAll, tracesHelp, type RunOptions } from './run-options.ts';

/** Adds `drydock bench replay`. */
export function addReplayCommand(bench: Command): void {
  addRunOptions(bench.command('replay'))
    .description('replay a trace through the scheduler in simulated time, and print metrics for each policy')
    .addHelpText(
      'after',
      `${tracesHelp}

Examples:
  drydock bench replay
  drydock bench replay --trace openb:gpu-v2023/csv --policies fgd,best-fit --out results
  drydock bench replay --trace swf:LCG.swf.gz,first=10000 --policies ./mine.ts,kube-default`,
    )
    .action(async (options: RunOptions) => {
      const runs = await runAll(createPlans(options), options);
      await writeOut(options, runs, options.faults === true);
      process.stdout.write(options.json === true ? jsonOf(runs.reports) : `${meansTable(runs.reports)}\n`);
    });
}

/** Adds `drydock bench compare`. */
export function addCompareCommand(bench: Command): void {
  addRunOptions(bench.command('compare'))
    .description('compare policies with the first one, on the same traces and paired by seed')
    .addHelpText(
      'after',
      `
The first policy's column shows its mean. The other columns show the mean difference from it, with a 95%
bootstrap confidence interval. An asterisk marks a significant difference (p < 0.05, paired permutation test
with Holm correction). With --faults, a second table compares each policy with its own run without faults.
${tracesHelp}

Examples:
  drydock bench compare --policies kube-default,most-allocated,least-allocated --seeds 1..10
  drydock bench compare --trace philly:philly.csv,window=5000 --policies best-fit,fgd --seeds 1..10 --faults`,
    )
    .action(async (options: RunOptions) => {
      const baseline = await runAll(createPlans(options, false), options);
      await writeOut(options, baseline, false);
      const faulty = options.faults === true ? await runAll(createPlans(options, true), options) : undefined;
      if (options.json === true) {
        process.stdout.write(jsonOf([...baseline.reports, ...(faulty?.reports ?? [])]));
        return;
      }
      process.stdout.write(`${differencesTable(baseline.reports)}\n`);
      if (faulty !== undefined)
        process.stdout.write(`\nEffect of faults:\n${faultCostTable(baseline.reports, faulty.reports)}\n`);
    });
}

async function writeOut(
  options: RunOptions,
  { reports, trace }: PoolResults,
  withFaults: boolean,
): Promise<void> {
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
  const summaries = reports.map(({ jobs: _jobs, samples: _samples, ...report }) => report);
  return `${JSON.stringify(summaries, null, 2)}\n`;
}
