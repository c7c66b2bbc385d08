import { loadPolicy } from '../../../src/host/policies/load-policy.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import type { PreemptionCost } from '../../../src/scheduler/jobs/queue-policy.ts';
import type { SpeedModel } from '../../../src/scheduler/jobs/speed-model.ts';
import { startScheduler } from '../kube-scheduler/scheduler-policy.ts';
import { readTraceToRun, type TraceSource } from '../traces/registry.ts';
import { faultsOf, type FailurePlan } from './failure-options.ts';
import { policySeedOf } from './policy-seed.ts';
import { replay, type ReplayOptions, type ReplayReport } from './replay.ts';
import type { Trace } from './trace.ts';

/** The complete input of one replay. It is plain data, so that it can be sent to a worker thread. */
export interface RunPlan extends FailurePlan {
  readonly trace: TraceSource;
  /** The name of a built-in policy, or the path of a policy file. */
  readonly policy: string;
  readonly tieBreak?: Profile['tieBreak'] | undefined;
  readonly seed: number;
  readonly lateAfterMillis?: number | undefined;
  readonly preemption?: Partial<PreemptionCost> | undefined;
  readonly defaultPreemption?: PreemptionCost | undefined;
  readonly speedModel?: SpeedModel | undefined;
  /** Whether the result includes the nodes and the placements, which grow with the trace. */
  readonly withPlacements?: boolean | undefined;
  readonly explainedMax?: number | undefined;
  readonly metricFiles?: readonly string[] | undefined;
}

export interface RunHooks extends Pick<ReplayOptions, 'write' | 'onProgress' | 'onDecision' | 'change'> {
  readonly warn: (line: string) => void;
}

/** The most recently read trace, cached for consecutive replays with the same source and seed. */
let last: { readonly key: string; readonly trace: Trace; readonly warnings: readonly string[] } | undefined;

/**
 * Loads the plan's trace and creates its policy. The caller disposes of `options.profile`.
 *
 * @throws UserError if the trace or the policy cannot be loaded
 */
export async function preparePlan(
  plan: RunPlan,
  warn: RunHooks['warn'],
): Promise<{ readonly trace: Trace; readonly options: ReplayOptions }> {
  const {
    trace: source,
    policy,
    tieBreak,
    seed,
    checkpoints,
    lateAfterMillis,
    preemption,
    defaultPreemption,
    speedModel,
  } = plan;
  const key = JSON.stringify([source, seed]);
  const policySource = await loadPolicy(policy, { warn, startScheduler });
  if (last?.key !== key) {
    // Release the previous trace before reading the next, because both may be large.
    last = undefined;
    const warnings: string[] = [];
    last = { key, trace: readTraceToRun(source, seed, (line) => warnings.push(line)), warnings };
  }
  const { trace, warnings } = last;
  for (const line of warnings) warn(line);
  const loaded = policySource.create(policySeedOf(seed));
  const profile = tieBreak === undefined ? loaded : { ...loaded, tieBreak };
  const faults = faultsOf(plan);
  return {
    trace,
    options: {
      profile,
      seed,
      faults,
      checkpoints,
      lateAfterMillis,
      preemption,
      defaultPreemption,
      speedModel,
      warn,
    },
  };
}

/** Runs the replay that the plan describes. @throws UserError, PolicyError */
export async function runPlan(
  plan: RunPlan,
  hooks: RunHooks,
): Promise<{ readonly report: ReplayReport; readonly trace: Trace }> {
  const { trace, options } = await preparePlan(plan, hooks.warn);
  try {
    const { traceJobs = trace.jobs, ...report } = replay(trace, {
      ...options,
      ...hooks,
      explainedMax: plan.explainedMax,
      // A run with a decision log also gets a table of its services.
      keepsServices: hooks.write !== undefined,
      keepsHistory: (plan.metricFiles?.length ?? 0) > 0,
    });
    return { report, trace: { ...trace, jobs: traceJobs } };
  } finally {
    options.profile.dispose?.();
  }
}
