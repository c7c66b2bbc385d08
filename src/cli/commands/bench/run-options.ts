import { availableParallelism } from 'node:os';
import { resolve } from 'node:path';

import type { Command } from 'commander';

import { runsMax } from '../../../../bench/scheduling/experiments/sweep/grid.ts';
import { metrics } from '../../../../bench/scheduling/replay/metrics.ts';
import type { RunPlan } from '../../../../bench/scheduling/replay/run.ts';
import { isMetricFile, loadMetrics } from '../../../../bench/scheduling/runs/custom-metrics.ts';
import { runInPool } from '../../../../bench/scheduling/runs/pool.ts';
import type { RunResult, RunTask } from '../../../../bench/scheduling/runs/task.ts';
import { defaultSeed, parseSeeds, seedCount, seedsIn } from '../../../../sim/runner/seeds.ts';
import { Progress } from '../../../../sim/runner/sweep-progress.ts';
import { suggestion } from '../../../base/nearest.ts';
import { UserError } from '../../../base/user-error.ts';
import { integerOption, usageError } from '../../../host/options.ts';
import { splitPolicies } from '../../../host/policies/policy-text.ts';
import { readModuleGraph } from '../../../host/policies/read-bundle.ts';
import { scriptPath } from '../../../host/program.ts';
import { parseSettings, runSettings } from './run-settings.ts';
import { addSeedsOptions } from '../../flags/seed-options.ts';

/** The flags of all commands that replay traces, besides those of run-settings.ts. */
export interface RunOptions {
  readonly policies: string;
  readonly seeds?: string;
  readonly metrics?: readonly string[];
  readonly faults?: boolean;
  readonly jobs?: string;
  readonly out?: string;
  readonly json?: boolean;
}

/** The arguments of `command.option`. */
export const threadsOption = [
  '--jobs <n>',
  'number of threads, which does not affect the results (default: one per core)',
] as const;

export function addRunOptions(command: Command): Command {
  for (const setting of runSettings) command.addOption(setting.option());
  command.option(
    '--policies <names>',
    'comma-separated policies: names from `drydock policy list` or paths of files, as in easy,./mine.ts(k=3)+best-fit',
    'kube-default,most-allocated',
  );
  return addSeedsOptions(command, 'seeds, which determine synthetic traces, random tie-breaks and faults')
    .option(...threadsOption)
    .option('--out <dir>', 'directory for decision logs, tables (CSV, Parquet), figures and an HTML report')
    .option('--json', 'print JSON');
}

/** Returns one plan for each combination of policy and seed. @throws UserError */
export function createPlans(options: RunOptions): readonly RunPlan[] {
  const settings = { ...parseSettings(options), metricFiles: metricFilesOf(options.metrics) };
  const policies = splitPolicies(options.policies);
  const seeds = parseSeeds(options.seeds ?? defaultSeed, undefined);
  if (seedCount(seeds) * policies.length > runsMax)
    throw usageError(`--seeds and --policies make more than ${runsMax} runs: use fewer seeds`);
  return policies.flatMap((policy) => Array.from(seedsIn(seeds), (seed) => ({ ...settings, policy, seed })));
}

/** @throws UserError (exit code 2) for an unknown metric */
export function parseMetric(name: string): string {
  const known = metrics.map((metric) => metric.name);
  if (known.includes(name) || isMetricFile(name)) return name;
  throw usageError(
    `unknown metric ${JSON.stringify(name)}: expected one of ${known.join(', ')}, or a .ts or .js file${suggestion(name, known)}`,
  );
}

/** Returns the files among the selected metrics, once they are known to load. @throws UserError (exit code 2) */
export function metricFilesOf(selected: Iterable<string> = []): readonly string[] {
  const files = [...selected].filter(isMetricFile);
  loadMetrics(files);
  return files;
}

/** Returns the files of metrics, and those that they import. */
export function metricInputsOf(files: readonly string[]): readonly string[] {
  return files.flatMap((path) => Object.keys(readModuleGraph(resolve(path)).modules));
}

/** Returns a task for each plan. With a directory, the tasks prepare what `writeResults` needs. */
export function createTasks(plans: readonly RunPlan[], outDirectory: string | undefined): readonly RunTask[] {
  return plans.map((plan) => ({
    plan,
    outDirectory,
    detail:
      outDirectory === undefined ? 'metrics' : plan.seed === plans[0]!.seed ? 'course' : 'distributions',
  }));
}

/** Returns the results in the order of the tasks. @throws UserError for the first task that fails */
export async function runAll(
  tasks: readonly RunTask[],
  { jobs }: Pick<RunOptions, 'jobs'>,
): Promise<readonly RunResult[]> {
  const results: RunResult[] = [];
  const threads = parseThreads(jobs);
  await withProgress(tasks.length, (count) =>
    runInPool(tasks, {
      workerScript: scriptPath('bench-worker'),
      threads,
      onOutcome(outcome, index) {
        if ('error' in outcome) throw new UserError(outcome.error, { exitCode: outcome.exitCode });
        results[index] = outcome;
        count(false);
      },
    }),
  );
  return results;
}

/** Parses `--jobs`. @throws UserError (exit code 2) */
export function parseThreads(jobs: string | undefined): number {
  return jobs === undefined ? availableParallelism() : integerOption('--jobs', jobs, 1, 256);
}

/** Shows the progress of `work` on standard error. `work` calls `count` after each of its runs. */
export async function withProgress(
  runCount: number,
  work: (count: (hasFailed: boolean) => void) => Promise<void>,
): Promise<void> {
  const progress = runCount > 1 ? new Progress(runCount, undefined, 'runs') : undefined;
  const done = { seeds: 0, failures: 0 };
  try {
    await work((hasFailed) => {
      done.failures += Number(hasFailed);
      // The results follow the last run, so a pipe needs no line for it.
      if (++done.seeds < runCount || process.stderr.isTTY) progress?.show(done);
    });
  } finally {
    progress?.stop();
  }
}
