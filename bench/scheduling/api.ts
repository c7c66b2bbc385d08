/**
 * `drydock/scheduling`: replays cluster traces from code. This directory holds the scheduling testbed behind
 * `drydock bench`: traces, replay, experiments, statistics and reports.
 *
 * Every exported name is public API. The types must not refer to other modules than queue-policy.ts,
 * placement-types.ts and plan-types.ts, because only the declarations of these files are shipped.
 */

import { loadPolicy, nodePolicyHost } from '../../src/host/policies/load-policy.ts';
import { readPolicyBundle } from '../../src/host/policies/read-bundle.ts';
import { tieBreaks, type PolicySource } from '../../src/scheduler/framework.ts';
import type {
  JobInfo,
  NodeUsage,
  Pull,
  QueuePolicy,
  Resources,
  Series,
  ServiceState,
  Traffic,
} from '../../src/scheduler/jobs/queue-policy.ts';
import { builtInPolicyNames, linkPolicyObject } from '../../src/scheduler/loading/link-policy.ts';
import type { RunPlacements, UsageStep } from './placement/placement-types.ts';
import type { PlanOptions, PlanResult } from '../plan/plan-types.ts';
import { failureSettings, faultsOf, type FailurePlan } from './replay/failure-options.ts';
import { parseModelOptions } from './replay/model-options.ts';
import { policySeedOf } from './replay/policy-seed.ts';
import { replay } from './replay/replay.ts';
import { readTraceToRun } from './traces/registry.ts';

export type { NodeResult, PodPlacement, RunningJob, RunPlacements } from './placement/placement-types.ts';
export type { PlanOptions, PlanResult, PlanRow } from '../plan/plan-types.ts';
export type {
  BatchInfo,
  Candidate,
  GivenAmounts,
  GivenRequests,
  JobInfo,
  Layout,
  NodeInfo as NodeState,
  NodeUsage,
  ParameterValue,
  Pass,
  Placement,
  PolicyParameters,
  PoolInfo,
  PreemptionCost,
  Pull,
  QueuePolicy,
  Resources,
  Series,
  SeriesStep,
  SeriesSubject,
  ServiceInfo,
  ServiceState,
  Size,
  Timeline,
  Traffic,
} from '../../src/scheduler/jobs/queue-policy.ts';
import { startScheduler } from './kube-scheduler/scheduler-policy.ts';

/** The pod that is being scheduled. It has no name, because scores are cached for all pods of one template. */
export interface PodInfo {
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly priority: number;
  readonly requests: Resources;
  /** The number of GPUs, and the share of each in thousandths. Undefined if the pod requests none. */
  readonly gpu?: { readonly count: number; readonly milli: number } | undefined;
  /** Absent if no traffic is stated for the pod. */
  readonly traffic?: Traffic;
  /** What the pod needs on its node. Absent unless it is stated. */
  readonly pulls?: readonly Pull[];
}

/** A candidate node. */
export interface NodeInfo {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly allocatable: Resources;
  /** The sum of the requests of the pods on the node. */
  readonly requested: Resources;
  /** Undefined unless the policy `uses` it, and while a cluster has no recent sample of the node. */
  readonly usage?: NodeUsage | undefined;
  /** The sizes of the images that the node has, by name. */
  readonly images: ReadonlyMap<string, number>;
  /** The GPU model, or '', and the free share of each GPU in thousandths. */
  readonly gpus: { readonly model: string; readonly milliLeft: readonly number[] };
  /** The pods on the node, by UID. */
  readonly pods: ReadonlyMap<string, PendingPod>;
}

/** One pod, for the hooks whose results are not cached. */
export interface PendingPod {
  readonly name: string;
  readonly tenant: string;
  /** The run time that the user stated, or Infinity if there is none. */
  readonly estimateMillis: number;
  readonly createdAtMillis: number;
  readonly startedAtMillis: number | undefined;
  /** The indexes of its GPUs, once it has a node. */
  readonly devices: readonly number[];
  readonly shape: PodInfo;
}

/** The cluster during one scheduling decision. */
export interface Snapshot {
  readonly nowMillis: number;
  /** Once a policy has read a series, each change of it retries the rejected pods. */
  readonly series: Series;
  /** In name order. */
  readonly nodes: readonly NodeInfo[];
}

/** Why a pod cannot run. `unresolvable` means that preemption would not help. */
export interface Rejection {
  readonly reasons: readonly string[];
  readonly unresolvable: boolean;
}

/** The common plugin hooks, which decide where a pod runs. A hook that may reject returns undefined to accept. */
export interface PlacementPolicy {
  readonly name?: string;
  /** With `usage`, nodes have their measured usage. A new sample invalidates the node's cached results. */
  readonly uses?: readonly string[];
  /** Returns an integer from 0 to 100; the highest wins. It must be a pure function, because results are cached. */
  score?(pod: PodInfo, node: NodeInfo): number;
  /** Maps the scores of all feasible nodes to integers from 0 to 100, in place. `score` may then return any number. */
  normalize?(scores: Float64Array): void;
  /** Returns a scorer for one decision, which may depend on the pod, the other nodes and the policy's state. */
  preScore?(
    pod: PendingPod,
    feasible: readonly NodeInfo[],
    snapshot: Snapshot,
  ): { score(node: NodeInfo): number } | undefined;
  /** Rejects a node. It must be a pure function, because results are cached. */
  filter?(pod: PodInfo, node: NodeInfo): Rejection | undefined;
  /** Returns a filter for one decision. */
  preFilter?(
    pod: PendingPod,
    snapshot: Snapshot,
  ): { filter?(node: NodeInfo): Rejection | undefined; readonly everywhere?: Rejection } | undefined;
  /** Returns the indexes of the node's GPUs for the pod, in place of a built-in policy's choice. */
  devices?(pod: PodInfo, node: NodeInfo): readonly number[];
  /** Called when a pod is assigned to a node. The policy may update its state here. */
  reserve?(pod: PendingPod, node: NodeInfo): Rejection | void;
  /** Called when an assignment is undone before the pod is bound. */
  unreserve?(pod: PendingPod, nodeName: string): void;
  /** Without a queue policy: returns pods of `snapshot.nodes` to evict, as far as their disruption budgets allow. */
  deschedule?(snapshot: Snapshot): readonly PendingPod[] | undefined;
  /** The time between two calls of `deschedule`. Defaults to one minute. */
  readonly descheduleIntervalMillis?: number;
  /** Without a queue policy: reports whether pod `a` is scheduled before `b`. */
  less?(a: { readonly pod: PendingPod; readonly queuedAtMillis: number }, b: typeof a): boolean;
}

/** A test case for `drydock policy check`, in CPU cores. */
export interface PlacementExample {
  /** The pod's request. */
  readonly pod: number;
  /** The labels of all pods of the example. */
  readonly labels?: Readonly<Record<string, string>>;
  readonly nodes: Readonly<Record<string, readonly [allocatable: number, requested: number]>>;
  /** The node that the policy must choose. */
  readonly best: string;
}

/** The second argument of a policy file's function `policy`. */
export interface PolicyContext {
  /** A 32-bit integer for the policy's own random numbers. In a benchmark, it differs for each seed of the run. */
  readonly seed: number;
}

/** A policy with queue hooks, plugin hooks or both. */
export type PolicyHooks = QueuePolicy & PlacementPolicy;

/** A scheduling policy. kube-scheduler's default filters select the feasible nodes, and `score` ranks them. */
export interface Policy {
  readonly name: string;
  /** Returns an integer from 0 to 100; the highest score wins. It must be a pure function of its arguments. */
  score(pod: PodInfo, node: NodeInfo): number;
}

export interface RunReplayOptions {
  /**
   * Text as for `--policy`, such as `easy+best-fit` or `./mine.ts(k=3)`, a policy, or a function that returns a policy
   * with fresh state. Defaults to `kube-default`.
   */
  readonly policy?: string | Policy | PolicyHooks | (() => PolicyHooks);
  /** A placement policy to combine `policy` with, as for `--policy`. */
  readonly placement?: string;
  /** The trace, as for `--trace`: `synthetic,nodes=50,jobs=1000` or `swf:PATH`. Defaults to `synthetic`. */
  readonly trace?: string;
  /** The nodes for a recorded trace, as for `--cluster`: `300x32c256g8gpu`. */
  readonly cluster?: string;
  /** Scales the submission times to this offered load, as `--load` does. */
  readonly load?: number;
  /** Seeds synthetic traces, sampling of traces, random tie-breaks and faults. Defaults to 1. */
  readonly seed?: number;
  /** How to choose among nodes with equal scores. Defaults to the policy's own rule. */
  readonly tieBreak?: 'first' | 'name' | 'seeded' | 'random' | 'kube';
  /** Injects node failures, scheduler failovers and delayed updates. Defaults to false. */
  readonly faults?: boolean;
  /** The mean number of failures of each node in a day. */
  readonly failureRate?: number;
  /** Outages at given times, as for `--outages`: `rack-0-1@2h+30m`. */
  readonly outages?: string;
  /** The time until a failed node returns, such as `10m`. */
  readonly repairTime?: string;
  /** The time until the pods of a failed node are replaced, such as `10s`. Defaults to that of Kubernetes. */
  readonly evictionDelay?: string;
  /** The run time between checkpoints, such as `1h`. */
  readonly checkpointInterval?: string;
  /** The time that a job takes to write a checkpoint, such as `30s`. */
  readonly checkpointCost?: string;
  /** What a preempted job does. If it is absent, the policy may choose, and the default is `restart`. */
  readonly preemption?: 'restart' | 'keep';
  /** The least pause of a preempted job at its next start. Defaults to 0. */
  readonly preemptionOverheadMillis?: number;
  /** The path of a file as for `--speed-model`, which makes run times depend on the nodes. */
  readonly speedModel?: string;
  /** A job that waits longer than this counts towards the `late` metric. Defaults to five minutes. */
  readonly lateAfterMillis?: number;
  /** Receives warnings about the trace and the policy. Defaults to `process.emitWarning`. */
  readonly onWarning?: (message: string) => void;
}

/** The outcome of one job. Times are in the trace's time. */
export interface JobResult {
  readonly name: string;
  readonly tenant: string;
  readonly podCount: number;
  /** The requests of all pods together. */
  readonly cpus: number;
  readonly gpus: number;
  readonly submitMillis: number;
  /** The run time in the trace, or null if the job runs until it is deleted. */
  readonly runMillis: number | null;
  /** All the time that the job spent pending, including the time after a preemption. */
  readonly waitMillis: number;
  /** The start of the last attempt, or null if the job never started. */
  readonly startMillis: number | null;
  /** Null if the job did not complete. */
  readonly endMillis: number | null;
  readonly restarts: number;
  /** Set for a replica of a service. */
  readonly isReplica?: true;
  /** Every run of the job. Absent if it has none, or only one of its own size from `startMillis` to `endMillis`. */
  readonly runs?: readonly {
    readonly startMillis: number;
    readonly endMillis: number;
    /** The size of an elastic job in this run, if it is not the requested one. */
    readonly podCount?: number;
    /** What all pods got together, if the policy gave them other amounts than they request. */
    readonly given?: { readonly cpus: number; readonly memoryBytes: number };
  }[];
  /** Why the job did not complete. */
  readonly unfinished?: 'fits-no-node' | 'held' | 'left' | 'running' | 'failed' | 'dependency';
}

/** One run, as a custom metric sees it. */
export interface MeasuredRun extends RunPlacements {
  /** In the order of the trace, including the jobs that did not complete. */
  readonly jobs: readonly (JobResult & Pick<JobInfo, 'labels' | 'priority' | 'estimateMillis' | 'traffic'>)[];
  /** By node. Empty if the trace has no usage. */
  readonly usage: Readonly<Record<string, readonly UsageStep[]>>;
  /** By service: its state from each time on. */
  readonly services: Readonly<Record<string, readonly (ServiceState & { readonly fromMillis: number })[]>>;
  /** The actual values at all times. The present is the end of the run. */
  readonly series: Series;
  readonly capacity: { readonly cpus: number; readonly gpus: number };
  /** The built-in metrics that apply to the run. */
  readonly metrics: Readonly<Record<string, number>>;
}

/** A file for `--metrics` exports these by name, as `metrics`. */
export interface CustomMetric {
  readonly unit: string;
  readonly better: 'more' | 'less' | 'neither';
  /** The caption of its figures. */
  readonly about?: string;
  /** Returns a finite number, or undefined if the metric does not apply to the run. */
  of(run: MeasuredRun): number | undefined;
}

/** For one version of drydock, the options determine every field except `decisionsPerSecond`. */
export interface ReplayResult extends RunPlacements {
  /** The policy's name. */
  readonly policy: string;
  readonly seed: number;
  /** Whether the policy may read the true run times of jobs. */
  readonly clairvoyant: boolean;
  /** The metrics of `drydock bench replay` by name, such as `cpu` (%) and `wait` (s). Undefined ones are absent. */
  readonly metrics: Readonly<Record<string, number>>;
  readonly jobs: readonly JobResult[];
  /** The number of scheduling decisions. */
  readonly decisions: number;
  /** The scheduler's wall-clock throughput. */
  readonly decisionsPerSecond: number;
  /** The SHA-256 hash of all decisions in order. */
  readonly decisionHash: string;
  /** The messages that `onWarning` received. */
  readonly warnings: readonly string[];
}

/** Returns the names of the built-in placement and queue policies. */
export function listPolicies(): string[] {
  return builtInPolicyNames();
}

/**
 * Replays a trace through the scheduler in simulated time. It runs on the calling thread and blocks it. The
 * promise rejects if the trace or the policy is missing or invalid.
 */
export async function runReplay(options: RunReplayOptions = {}): Promise<ReplayResult> {
  const { trace = 'synthetic', cluster, load, seed = 1, tieBreak } = options;
  const { faults = false, lateAfterMillis, onWarning = (message) => process.emitWarning(message) } = options;
  const warnings: string[] = [];
  const warn = (message: string): void => {
    warnings.push(message);
    onWarning(message);
  };
  if (!Number.isSafeInteger(seed) || seed < 0) {
    throw new RangeError(`invalid seed ${seed}: expected a non-negative integer`);
  }
  if (tieBreak !== undefined && !tieBreaks.includes(tieBreak)) {
    throw new RangeError(`invalid tieBreak "${tieBreak}": expected one of ${tieBreaks.join(', ')}`);
  }
  if (load !== undefined && !(load > 0 && Number.isFinite(load))) {
    throw new RangeError(`invalid load ${load}: expected a positive number`);
  }
  const { preemption, preemptionOverheadMillis: overheadMillis, speedModel } = options;
  const model = parseModelOptions({
    preemption,
    preemptionOverhead: overheadMillis && overheadMillis / 1000,
    speedModel,
  });
  let plan: FailurePlan = { withFaults: faults };
  for (const [name, setting] of Object.entries(failureSettings)) {
    const value = options[name as keyof typeof failureSettings];
    if (value !== undefined) plan = { ...plan, ...setting.parse(`${value}`, plan) };
  }
  const profile = (await sourceOf(options, warn)).create(policySeedOf(seed));
  try {
    const {
      samples: _samples,
      windows: _windows,
      placementLog,
      series,
      ...result
    } = replay(readTraceToRun({ text: trace, cluster, load }, seed, warn), {
      profile: { ...profile, tieBreak: tieBreak ?? profile.tieBreak },
      seed,
      ...model,
      warn,
      faults: faultsOf(plan),
      checkpoints: plan.checkpoints,
      ...(lateAfterMillis !== undefined && { lateAfterMillis }),
    });
    for (const line of series?.warnings(result.policy) ?? []) warn(line);
    return placementLog.attachTo({ ...result, warnings });
  } finally {
    profile.dispose?.();
  }
}

/**
 * Computes the cost and the risk of changes to a cluster, and returns what `drydock bench plan --json` prints. It
 * blocks the calling thread. The promise rejects if an input is invalid or unreadable.
 */
export async function runPlan(options: PlanOptions): Promise<PlanResult> {
  const { checkPlanOptions, computePlan } = await import('../plan/plan.ts');
  checkPlanOptions(options);
  return (await computePlan(options)).result;
}

async function sourceOf(
  { placement, policy }: RunReplayOptions,
  warn: (line: string) => void,
): Promise<PolicySource> {
  if (policy === undefined || typeof policy === 'string') {
    const parts = [policy, placement].filter((part) => part !== undefined);
    return await loadPolicy(parts.length === 0 ? 'kube-default' : parts.join('+'), { warn, startScheduler });
  }
  const hooks: unknown = typeof policy === 'function' ? policy() : policy;
  if (typeof hooks !== 'object' || hooks === null) {
    throw new TypeError(
      'invalid policy: expected text, an object with hooks, or a function that returns one',
    );
  }
  const rest = placement === undefined ? undefined : readPolicyBundle(placement, process.cwd());
  return linkPolicyObject((hooks as PolicyHooks).name ?? 'custom', hooks, rest, { ...nodePolicyHost, warn });
}
