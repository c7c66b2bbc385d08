import { availableParallelism } from 'node:os';

import { SingleBar } from 'cli-progress';
import type { Command } from 'commander';

import { runInPool, type PoolResults } from '../../../../bench/scheduling/replay/pool.ts';
import type { RunPlan } from '../../../../bench/scheduling/replay/run.ts';
import { traceFormats } from '../../../../bench/scheduling/traces/registry.ts';
import { integerOption } from '../../../host/options.ts';
import { policyNames } from '../../../../bench/scheduling/load-policy.ts';
import { scriptPath } from '../../../host/program.ts';
import { parseSeeds, seedsIn } from '../../../../sim/node/seeds.ts';
import { renamedOption } from '../../flags/renamed-option.ts';
import { parseTieBreak, tieBreakOption } from './tie-break-option.ts';

/** The flags of all commands that replay traces. */
export interface RunOptions {
  readonly trace: string;
  readonly cluster?: string;
  readonly policies: string;
  readonly seeds: string;
  readonly tieBreak?: string;
  readonly faults?: boolean;
  readonly lateAfter: string;
  readonly jobs?: string;
  readonly out?: string;
  readonly json?: boolean;
}

export function addRunOptions(command: Command): Command {
  return command
    .option('--trace <trace>', 'workload to replay; see the formats below', 'synthetic')
    .option(
      '--cluster <nodes>',
      'nodes for a recorded trace, such as 300x32c256g8gpu (300 nodes with 32 cores, 256 GiB and 8 GPUs)',
    )
    .option(
      '--policies <names>',
      `comma-separated paths of policy files or built-in policies: ${policyNames}`,
      'kube-default,most-allocated',
    )
    .option(
      '--seeds <range>',
      'range of seeds; a seed determines synthetic traces, random tie-breaks and faults',
      '1..1',
    )
    .option(...tieBreakOption)
    .option(
      '--faults',
      'inject node failures and scheduler failovers, and delay all watch events by two seconds',
    )
    .addOption(
      renamedOption('--late-after <seconds>', '--patience', 'wait after which a job counts as late').default(
        '300',
      ),
    )
    .option('--jobs <n>', 'number of threads, which does not affect the results (default: one per core)')
    .option('--out <dir>', 'directory for decision logs, tables (CSV, Parquet) and an HTML report')
    .option('--json', 'print JSON');
}

export const tracesHelp = `
Generated trace:
  synthetic[,nodes=100,jobs=3000,load=1.1,arrivals=poisson|diurnal,runs=exponential|pareto,gangs=0.1]
Recorded traces:
${traceFormats.map(({ name, about }) => `  ${`${name}:PATH`.padEnd(20)} ${about}`).join('\n')}
Append ,first=N to use the first N jobs of a recorded trace, ,window=N for N consecutive jobs from a random
position, or ,resample=N for N jobs sampled from it.`;

/** Returns one plan for each combination of policy and seed. @throws UserError */
export function createPlans(options: RunOptions, withFaults = options.faults === true): readonly RunPlan[] {
  const tieBreak = parseTieBreak(options.tieBreak);
  const seeds = [...seedsIn(parseSeeds(options.seeds, undefined))];
  const lateAfterMillis = integerOption('--late-after', options.lateAfter, 0, 1e9) * 1000;
  const trace = { text: options.trace, cluster: options.cluster };
  return options.policies
    .split(',')
    .flatMap((policy) =>
      seeds.map((seed) => ({ trace, policy: policy.trim(), tieBreak, seed, withFaults, lateAfterMillis })),
    );
}

/** Runs the plans on `--jobs` threads, with a progress bar on a terminal. @throws UserError */
export async function runAll(plans: readonly RunPlan[], { jobs, out }: RunOptions): Promise<PoolResults> {
  const threads = jobs === undefined ? availableParallelism() : integerOption('--jobs', jobs, 1, 256);
  const bar = process.stderr.isTTY
    ? new SingleBar({ format: '{bar} {value}/{total} replays, {eta_formatted} left', clearOnComplete: true })
    : undefined;
  bar?.start(plans.length, 0);
  try {
    return await runInPool(plans, {
      workerScript: scriptPath('bench-worker'),
      threads,
      outDirectory: out,
      onWarning: (line) => process.stderr.write(`${line}\n`),
      onReplayDone: () => bar?.increment(),
    });
  } finally {
    bar?.stop();
  }
}
