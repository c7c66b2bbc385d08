/** The sweep of an experiment on policies. Each run replays a trace, or runs it on a cluster. */

import {
  describeConditions,
  type Experiment,
  type ExperimentPoint,
  type PolicyPoint,
} from '../../../../bench/scheduling/experiments/sweep/experiment.ts';
import { writePolicyReport } from '../../../../bench/scheduling/experiments/sweep/policy-report.ts';
import type { Sweep } from '../../../../bench/scheduling/experiments/sweep/sweep.ts';
import { runInPool } from '../../../../bench/scheduling/runs/pool.ts';
import {
  failureOf,
  type RunResult,
  type RunTask,
  type TaskOutcome,
} from '../../../../bench/scheduling/runs/task.ts';
import { mergeWarnings, summarizeWarnings } from '../../../../bench/scheduling/runs/warnings.ts';
import { UserError } from '../../../base/user-error.ts';
import { policyNameOf } from '../../../host/policies/policy-text.ts';
import { readPolicyBundle } from '../../../host/policies/read-bundle.ts';
import { scriptPath } from '../../../host/program.ts';
import { mayReadOtherInputs } from '../../../scheduler/loading/other-inputs.ts';
import { renderSections } from './result-tables.ts';

const interruptedExitCode = 130;

export function policySweep(experiment: Experiment): Sweep<ExperimentPoint, RunResult> {
  const { points, seeds } = experiment;
  return {
    ...policyRuns(points, seeds, (seed) => (seed === seeds[0] ? 'course' : 'distributions')),
    writeReport(directory, runs, store, manifest) {
      const { comparisons, tables, notes, warnings } = writePolicyReport(
        directory,
        experiment,
        runs,
        store,
        manifest,
      );
      return { json: comparisons, text: renderSections(tables, notes), warnings };
    },
  };
}

/** Returns a sweep of policies without its report. */
export function policyRuns<Point extends PolicyPoint>(
  points: readonly Point[],
  seeds: readonly number[],
  detailOf: (seed: number) => RunTask['detail'],
): Omit<Sweep<Point, RunResult>, 'writeReport'> {
  const taskOf = ({ plan }: Point, seed: number): RunTask => ({
    plan: { ...plan, seed },
    detail: detailOf(seed),
  });
  const programs = new Set(
    new Set(points.map(({ plan }) => plan.policy))
      .values()
      .filter((policy) => readPolicyBundle(policy, process.cwd()).parts.some(mayReadOtherInputs)),
  );
  return {
    points,
    seeds,
    programs: {
      nameOf: ({ plan: { policy } }) => (programs.has(policy) ? policyNameOf(policy) : undefined),
      // A run on a real cluster never repeats its decisions.
      agree: ({ venue }, stored, repeated) =>
        venue !== undefined || stored.report.decisionHash === repeated.report.decisionHash,
    },
    identityOf: (point, seed) => [taskOf(point, seed), point.venue],
    describe: ({ plan, conditions }) => `${policyNameOf(plan.policy)} on ${describeConditions(conditions)}`,
    // The replays run on all threads, and then the runs on clusters one at a time.
    async compute(runs, threads, onOutcome) {
      const replays = runs.filter(({ point }) => point.venue === undefined);
      await runInPool(
        replays.map(({ point, seed }) => taskOf(point, seed)),
        {
          workerScript: scriptPath('bench-worker'),
          threads,
          onOutcome: (outcome, i) => onOutcome(replays[i]!, outcome),
        },
      );
      for (const run of runs)
        if (run.point.venue !== undefined)
          onOutcome(run, await runOnCluster(taskOf(run.point, run.seed), run.point.venue));
    },
    check(runs, store) {
      const groups = Map.groupBy(runs, ({ point }) => describeConditions(point.conditions));
      const warnings = new Map<string, readonly string[]>();
      for (const [title, own] of groups)
        warnings.set(title, summarizeWarnings(own.map(({ key }) => store.read(key)!)));
      return { warnings: mergeWarnings(warnings) };
    },
  };
}

async function runOnCluster(
  task: RunTask,
  venue: NonNullable<ExperimentPoint['venue']>,
): Promise<TaskOutcome> {
  // Loaded on demand, because it includes the whole control plane.
  const { runTasksInEnvironments } = await import('./environments.ts');
  const options = { ...venue, kubeconfig: undefined, foreign: undefined, hasPolicies: true };
  try {
    return (await runTasksInEnvironments([task], options, undefined)).runs[0]!;
  } catch (error) {
    if (error instanceof UserError && error.exitCode === interruptedExitCode) throw error;
    return failureOf(task.plan, error);
  }
}
