import { join } from 'node:path';

import type { Engine } from '../../../sim/engine/core/event-loop.ts';
import { policyNameOf } from '../../../src/host/policies/policy-text.ts';
import { hasFactor } from '../../../src/scheduler/jobs/speed-model.ts';
import { runPlan, type RunHooks, type RunPlan } from '../replay/run.ts';
import type { ReplayReport } from '../replay/run-recorder.ts';
import type { Trace } from '../replay/trace.ts';
import { fileNameOf } from '../report/file-name.ts';
import { BufferedFile } from '../runs/buffered-file.ts';
import { summarizeRun, type RunResult, type RunTask } from '../runs/task.ts';
import { usageError } from '../traces/options.ts';
import { readTraceToRun } from '../traces/registry.ts';
import type { Column } from './difference-sections.ts';
import {
  differenceOf,
  Placements,
  startDifferencesOf,
  type ComparedRun,
  type Environment,
  type RunDifference,
} from './differences.ts';
import type { ForeignScheduler } from './live/run-live.ts';
import { runOnCluster, type ClusterFacts } from './run-on-cluster.ts';
import { planPace, type Pace } from './time-scale.ts';

interface EnvironmentSettings {
  /** The first is the baseline of the others. */
  readonly environments: readonly Environment[];
  readonly timeScale: number | undefined;
  readonly kubeconfig: string | undefined;
  /** Runs in `live`, and is compared with the first policy. */
  readonly foreign: ForeignScheduler | undefined;
  /** Whether the policies run in `live` too. */
  readonly runsPoliciesLive: boolean;
  readonly engine: Engine;
  /** Calls `run` with a signal that aborts when the user interrupts the command. */
  readonly interruptibly: <T>(run: (signal: AbortSignal) => Promise<T>) => Promise<T>;
  /** Called before each run on a cluster. */
  readonly onStart: (label: string, environment: Environment, pace: Pace) => void;
}

export interface EnvironmentRun {
  readonly policy: string;
  readonly environment: Environment;
  /** With several environments, its policy is labelled like `easy@sim`, so that the runs have distinct names in tables and files. */
  readonly result: RunResult;
  readonly cluster: ClusterFacts | undefined;
  /** Names the profile of a scheduler program. */
  readonly profile: string | undefined;
  /** Undefined for the baseline. */
  readonly difference: RunDifference | undefined;
  readonly startDifferenceSeconds: readonly number[];
  /** The label of the run that this one is compared with, or its own. */
  readonly baseline: string;
}

/** A run that is yet to happen. */
interface Entry {
  readonly task: RunTask;
  readonly policy: string;
  readonly environment: Environment;
  readonly foreign?: ForeignScheduler;
}

/**
 * Runs each task in each environment, one run at a time, so that live runs do not compete for the processor.
 *
 * @throws UserError
 */
export async function runInEnvironments(
  tasks: readonly RunTask[],
  settings: EnvironmentSettings,
): Promise<readonly EnvironmentRun[]> {
  const hasCluster = settings.environments.some((environment) => environment !== 'replay');
  if (
    hasCluster &&
    tasks.some(({ plan }) => plan.speedModel?.module ?? hasFactor(plan.speedModel, 'neighbors'))
  )
    throw usageError('only a replay supports the neighbors of --speed-model, or code: remove them, or --on');
  const bySeed = Map.groupBy(tasks, ({ plan }) => plan.seed);
  const runs: EnvironmentRun[] = [];
  for (const [seed, ofSeed] of bySeed) {
    const warnings: string[] = [];
    const trace = readTraceToRun(ofSeed[0]!.plan.trace, seed, (line) => warnings.push(line));
    // A trace that is too large is rejected before anything runs.
    for (const environment of settings.environments)
      if (environment !== 'replay') planPace(trace, environment, settings.timeScale);
    for (const entries of groupEntries(ofSeed, settings))
      runs.push(...(await runGroup(entries, trace, warnings, settings)));
  }
  return runs;
}

/** Returns the columns of each group of runs that have the same baseline. */
export function columnsOf(runs: readonly EnvironmentRun[]): readonly (readonly Column[])[] {
  return [...new Set(runs.map(({ baseline }) => baseline))].map((baseline) => {
    const group = runs.filter((run) => run.baseline === baseline);
    return [...new Set(group.map(({ result }) => result.report.policy))].map((label) => {
      const own = group.filter(({ result }) => result.report.policy === label);
      return {
        label,
        agreements: own.flatMap(({ difference }) => difference?.jobs ?? []),
        startDifferenceSeconds: own.flatMap((run) => run.startDifferenceSeconds),
      };
    });
  });
}

/** Returns one group for each policy. The first entry of a group is its baseline. */
function groupEntries(
  tasks: readonly RunTask[],
  { environments, foreign, runsPoliciesLive }: EnvironmentSettings,
): readonly (readonly Entry[])[] {
  const names = tasks.map(({ plan }) => policyNameOf(plan.policy));
  return tasks.map((task, i) =>
    environments.flatMap((environment): Entry[] => {
      const own =
        environment === 'live' && !runsPoliciesLive ? [] : [{ task, policy: names[i]!, environment }];
      if (environment !== 'live' || foreign === undefined || i > 0) return own;
      const name = foreign.program?.name ?? foreign.schedulerName;
      return [
        ...own,
        { task, policy: names.includes(name) ? `${name}-foreign` : name, environment, foreign },
      ];
    }),
  );
}

async function runGroup(
  entries: readonly Entry[],
  trace: Trace,
  traceWarnings: readonly string[],
  settings: EnvironmentSettings,
): Promise<readonly EnvironmentRun[]> {
  const runs: EnvironmentRun[] = [];
  let first: { readonly run: ComparedRun; readonly label: string } | undefined;
  for (const entry of entries) {
    const { task, policy, environment } = entry;
    const label = settings.environments.length > 1 ? `${policy}@${environment}` : policy;
    const placements = new Placements();
    const log = openLog(task, label);
    const write = (line: string): void => {
      placements.add(line);
      log?.write(line);
    };
    const warnings = new Set(traceWarnings);
    const warn = (line: string): void => void warnings.add(line);
    const { cluster, ...report } = await runEntry(entry, label, trace, settings, { write, warn }).finally(
      () => log?.close(),
    );
    const summary = summarizeRun({ ...report, policy: label }, trace, task);
    const run = { environment, report: { ...report, metrics: summary.report.metrics }, placements };
    runs.push({
      policy,
      environment,
      result: { ...summary, warnings: [...warnings, ...summary.warnings] },
      cluster,
      profile: entry.foreign?.program?.profile,
      difference: first && differenceOf(run, first.run),
      startDifferenceSeconds: first === undefined ? [] : startDifferencesOf(run, first.run),
      baseline: first?.label ?? label,
    });
    first ??= { run, label };
  }
  return runs;
}

async function runEntry(
  { task: { plan }, policy, environment, foreign }: Entry,
  label: string,
  trace: Trace,
  { timeScale, kubeconfig, engine, interruptibly, onStart }: EnvironmentSettings,
  hooks: RunHooks,
): Promise<ReplayReport & { readonly cluster?: ClusterFacts }> {
  if (environment === 'replay') return (await runPlan(plan, hooks)).report;
  const pace = planPace(trace, environment, timeScale, plan.failures?.outages);
  onStart(label, environment, pace);
  if (environment === 'sim')
    return runOnCluster(plan, { trace, pace, venue: { environment, engine } }, hooks);
  const named: RunPlan = foreign === undefined ? plan : { ...plan, policy };
  return interruptibly((signal) =>
    runOnCluster(
      named,
      { trace, pace, venue: { environment, kubeconfig, scheduler: foreign, signal } },
      hooks,
    ),
  );
}

function openLog(
  { plan: { seed, withFaults }, outDirectory }: RunTask,
  label: string,
): BufferedFile | undefined {
  const name = `decisions-${fileNameOf(label.replace('@', '-'))}-${seed}${withFaults ? '-faults' : ''}.jsonl`;
  return outDirectory === undefined ? undefined : new BufferedFile(join(outDirectory, name));
}
