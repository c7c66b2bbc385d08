import type { Engine } from '../../../sim/engine/core/event-loop.ts';
import { loadPolicy } from '../../../src/host/policies/load-policy.ts';
import { readPolicyBundle } from '../../../src/host/policies/read-bundle.ts';
import type { PolicySource, Profile } from '../../../src/scheduler/framework.ts';
import { deschedulersOf } from '../../../src/scheduler/descheduling.ts';
import { firstFit } from '../../../src/scheduler/policies/first-fit.ts';
import { expecting } from '../../../src/scheduler/policies/policy.ts';
import { nvidiaGpu, wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import { PodViews } from '../../../src/scheduler/state/pod-view.ts';
import { faultsOf } from '../replay/failure-options.ts';
import { mayReadPodLabels, withPodLabels } from '../replay/pod-labels.ts';
import { RunRecorder, type RecorderOptions, type ReplayReport } from '../replay/run-recorder.ts';
import type { RunPlan } from '../replay/run.ts';
import type { Trace } from '../replay/trace.ts';
import { findUnusedSettings } from '../replay/unused-settings.ts';
import { hasPulls } from '../replay/node-images.ts';
import { policySeedOf } from '../replay/policy-seed.ts';
import { usageError } from '../traces/options.ts';
import { hasUsage } from '../usage/node-loads.ts';
import { median, quantile } from '../statistics/summary.ts';
import type { DriverResult, Workload } from './driver/trace-driver.ts';
import { runLive, type ForeignScheduler } from './live/run-live.ts';
import { runSimulated } from './sim/run-simulated.ts';
import { MissingSeries } from './missing-series.ts';
import type { Pace } from './time-scale.ts';

/** Where a run takes place. */
type Venue =
  | { readonly environment: 'sim'; readonly engine: Engine }
  | {
      readonly environment: 'live';
      readonly kubeconfig: string | undefined;
      /** If set, this scheduler runs instead of the plan's policy, which only names the results. */
      readonly scheduler: ForeignScheduler | undefined;
      /** Stops the run, which then throws the signal's reason. */
      readonly signal: AbortSignal;
    };

/** The facts that only a run with an API server has. */
export interface ClusterFacts {
  /** The trace's seconds per simulated or real second. */
  readonly timeScale: number;
  /** The trace's time from a job's submission until its pods existed. It measures the magnified latency. */
  readonly submitDelaySeconds: { readonly median: number; readonly p99: number };
  /** The number of jobs of which some pods were bound while there was no room for the others. */
  readonly partialGangs: number;
  /** The control-plane faults of a simulation, in order. */
  readonly faults: readonly string[];
}

interface ClusterReport extends ReplayReport {
  readonly cluster: ClusterFacts;
}

/** A delay of this share of the median run time distorts the results enough to warn. */
const delayShareMax = 0.05;

/** Runs a plan's trace against an API server, and reports it as a replay would. @throws UserError */
export async function runOnCluster(
  plan: Omit<RunPlan, 'trace'>,
  { trace: given, pace, venue }: { readonly trace: Trace; readonly pace: Pace; readonly venue: Venue },
  hooks: Pick<RecorderOptions, 'write'> & { readonly warn: (line: string) => void },
): Promise<ClusterReport> {
  const scheduler = venue.environment === 'live' ? venue.scheduler : undefined;
  const trace = scheduler === undefined ? await traceFor(plan.policy, given) : given;
  if (trace.services !== undefined)
    throw usageError(
      'only a replay runs services: apply the output of `drydock bench trace --manifests` to a cluster',
    );
  const { seed, withFaults, lateAfterMillis, preemption = {}, speedModel } = plan;
  const warn = (line: string): void => hooks.warn(`${venue.environment}: ${line}`);
  if (hasUsage(trace)) warn("only a replay applies the trace's usage, so no node was overloaded");
  if (hasPulls(trace)) warn('only a replay pulls images, so no pod waited for one');
  const failures = { faults: faultsOf(plan), checkpoints: plan.checkpoints };
  const recorder = new RunRecorder(trace, { ...hooks, ...failures, warn, lateAfterMillis });
  let policy: PolicySource | undefined;
  let poolProfile: Profile | undefined;
  const missingSeries = trace.series && new MissingSeries(plan.policy);
  const workload: Workload = {
    ...pace,
    trace,
    preemption,
    speedModel,
    ...failures,
    seed,
    recorder,
    pools: {},
    poolProfile: () => (poolProfile ??= policy?.create() ?? firstFit),
    clockLink: {},
    series: missingSeries,
    warn: hooks.warn,
  };
  let name = plan.policy;
  let used: Profile | undefined;
  const disposals: (() => void)[] = [];
  const load = async (): Promise<PolicySource> => {
    const source = await loadPolicy(plan.policy, { warn: hooks.warn });
    ({ name } = source);
    const create: PolicySource['create'] = () => {
      const profile = expecting(source.create(policySeedOf(seed)), recorder.typicalPods());
      // A simulated server that crashes never disposes of its policy.
      disposals.push(() => profile.dispose?.());
      used = { ...profile, tieBreak: plan.tieBreak ?? profile.tieBreak };
      return used;
    };
    return (policy = { name, create });
  };
  let result: DriverResult & { readonly faults?: readonly string[] };
  try {
    if (venue.environment === 'sim') {
      const faultSpanMillis = withFaults ? pace.expectedMillis : 0;
      result = await runSimulated(workload, { ...venue, seed, policy: await load(), faultSpanMillis });
    } else {
      const contestant = scheduler ?? { policy: await load() };
      result = await runLive(workload, { ...venue, contestant }, venue.signal);
    }
  } finally {
    for (const dispose of disposals) dispose();
    missingSeries?.throwIfRead();
  }
  const { partialGangs, submitDelaysMillis, faults = [] } = result;
  const delays = submitDelaysMillis.length === 0 ? [0] : submitDelaysMillis.map((millis) => millis / 1000);
  const submitDelaySeconds = { median: median(delays), p99: quantile(delays, 0.99) };
  const cluster = { timeScale: pace.timeScale, submitDelaySeconds, partialGangs, faults };
  for (const line of caveatsOf(trace, result, cluster, scheduler !== undefined)) warn(`${name}: ${line}`);
  if (used?.readsUsage === true) warn(`${name}: fake nodes have no usage, so the policy got none`);
  const report = recorder.report({ policy: name, seed, clairvoyant: used?.queue?.clairvoyant === true });
  for (const line of findUnusedSettings(trace, { ...plan, ...failures, profile: used }, report)) warn(line);
  return { ...report, cluster };
}

/** Returns the trace as a replay would show it to the policy. @throws UserError if the policy reads usage */
async function traceFor(policy: string, trace: Trace): Promise<Trace> {
  const { parts } = readPolicyBundle(policy, process.cwd());
  if (parts.every(({ type }) => type !== 'module')) return trace;
  const profile = (await loadPolicy(policy, { warn: () => {} })).create();
  profile.dispose?.();
  if (profile.readsUsage)
    throw usageError(`policy ${policy} reads usage, which fake nodes do not have: remove --on`);
  if (deschedulersOf(profile).length > 0)
    throw usageError(`policy ${policy} evicts pods, which no controller of a trace replaces: remove --on`);
  return mayReadPodLabels(profile) ? withPodLabels(trace) : trace;
}

function* caveatsOf(
  { jobs, objects }: Trace,
  { changedLabels }: DriverResult,
  { timeScale, submitDelaySeconds, partialGangs }: ClusterFacts,
  isForeign: boolean,
): Iterable<string> {
  if (partialGangs > 0) {
    const cause = isForeign ? 'the scheduler has no gang scheduling: ' : '';
    yield `${cause}${partialGangs} gangs started partially, and held nodes while their other pods waited`;
  }
  if (jobs.some(({ boundTo }) => boundTo !== undefined))
    yield 'placement=keep applies only to a replay, so the running pods were scheduled again';
  if (isForeign && objects !== undefined)
    yield "the scheduler saw the dump's pods in one namespace, without their owners, Services, budgets and volumes, and DaemonSets only as reserved CPU and memory";
  const views = new PodViews();
  const sharing = jobs.filter(({ pod }) => (views.of(pod).shape.gpu?.milli ?? wholeGpuMilli) < wholeGpuMilli);
  if (isForeign && sharing.length > 0)
    yield `${sharing.length} jobs that share GPUs requested whole ones, because ${nvidiaGpu} has no fractions`;
  const runSeconds = jobs.length === 0 ? Infinity : median(jobs.map(({ runMillis }) => runMillis)) / 1000;
  if (timeScale > 1 && submitDelaySeconds.median > delayShareMax * runSeconds) {
    yield (
      `at --time-scale ${timeScale}, creating a job's pods takes ${submitDelaySeconds.median.toFixed(0)} s of the trace's ` +
      `time and the median job runs for ${runSeconds.toFixed(0)} s, so latency distorts the results: lower --time-scale`
    );
  }
  if (isForeign && changedLabels.length > 0)
    yield `changed or omitted the labels that Kubernetes rejects: ${changedLabels.slice(0, 5).join(', ')}`;
}
