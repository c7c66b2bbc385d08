import type { Profile } from '../../../src/scheduler/framework.ts';
import type { DecisionRecord } from '../../../src/scheduler/cycle/decision-record.ts';
import { loadPolicy } from '../load-policy.ts';
import { readTraceSource, type TraceSource } from '../traces/registry.ts';
import { defaultFaults } from './faults.ts';
import { replay, type ReplayOptions, type ReplayReport } from './replay.ts';
import type { Trace } from './trace.ts';

/** The complete input of one replay. It is plain data, so that it can be sent to a worker thread. */
export interface RunPlan {
  readonly trace: TraceSource;
  /** The name of a built-in policy, or the path of a policy file. */
  readonly policy: string;
  readonly tieBreak?: Profile['tieBreak'] | undefined;
  readonly seed: number;
  readonly withFaults: boolean;
  readonly lateAfterMillis?: number | undefined;
}

export interface RunHooks extends Pick<ReplayOptions, 'write' | 'onProgress' | 'change'> {
  readonly onDecision?: (record: DecisionRecord) => void;
  readonly warn: (line: string) => void;
}

/** The most recently read trace, cached for consecutive replays with the same source and seed. */
let last: { readonly key: string; readonly trace: Trace } | undefined;

/** Runs the replay that the plan describes. @throws UserError if the trace or the policy cannot be loaded */
export async function runPlan(
  { trace: source, policy, tieBreak, seed, withFaults, lateAfterMillis }: RunPlan,
  { warn, ...hooks }: RunHooks,
): Promise<{ readonly report: ReplayReport; readonly trace: Trace }> {
  const key = JSON.stringify([source, seed]);
  if (last?.key !== key) last = { key, trace: readTraceSource(source, seed, warn) };
  const { trace } = last;
  const profile = await loadPolicy(policy);
  const report = replay(trace, {
    ...hooks,
    profile: tieBreak === undefined ? profile : { ...profile, tieBreak },
    seed,
    ...(withFaults && { faults: defaultFaults }),
    ...(lateAfterMillis !== undefined && { lateAfterMillis }),
  });
  return { report, trace };
}
