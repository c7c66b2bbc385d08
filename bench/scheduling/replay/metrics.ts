import { placementMetrics } from '../placement/registry.ts';
import { meanOf, quantile } from '../statistics/summary.ts';
import type { Metric } from './metric.ts';
import type { UtilizationMeans } from './utilization.ts';

/** The outcome of one job. Times are in milliseconds of simulated time. */
export interface JobRecord {
  readonly name: string;
  readonly tenant: string;
  readonly podCount: number;
  /** The requests of all pods together. */
  readonly cpus: number;
  readonly gpus: number;
  readonly submitMillis: number;
  /** The run time in the trace, or null if the job runs until it leaves. */
  readonly runMillis: number | null;
  /** All the time that the job spent pending, including the time after a preemption. */
  readonly waitMillis: number;
  /** The start of the last run, or null if the job never started. */
  readonly startMillis: number | null;
  /** Null if the job left before completing or the replay ended first. */
  readonly endMillis: number | null;
  /** The number of times that the job was evicted or lost a node, and restarted. */
  readonly restarts: number;
  /** Set for a replica of a service, which is never `unfinished`. */
  readonly isReplica?: true;
  /** Every run of the job. Absent if it has none, or only one of its own size from `startMillis` to `endMillis`. */
  readonly runs?: readonly JobRun[];
  /** Absent if the job completed, or has no run time and ran until it left. */
  readonly unfinished?: UnfinishedReason;
}

/** Why a job did not complete. All but `left` and `failed` describe the job at the end of the run. */
export type UnfinishedReason = 'fits-no-node' | 'held' | 'left' | 'running' | 'failed' | 'dependency';

/** A period in which a job ran without interruption. */
export interface JobRun {
  readonly startMillis: number;
  readonly endMillis: number;
  /** The size of an elastic job in this run. Absent if it is the requested size. */
  readonly podCount?: number;
  /** What all pods got together, if the policy gave them other amounts than they request. */
  readonly given?: { readonly cpus: number; readonly memoryBytes: number };
}

export function runsOf({ runs, startMillis, endMillis }: JobRecord): readonly JobRun[] {
  return runs ?? (startMillis === null || endMillis === null ? [] : [{ startMillis, endMillis }]);
}

/** Returns the jobs that the metrics of jobs describe. */
export function measuredJobsOf(jobs: readonly JobRecord[]): readonly JobRecord[] {
  const others = jobs.filter(({ isReplica }) => isReplica !== true);
  return others.length === 0 ? jobs : others;
}

export const lateAfterMillisDefault = 300_000;

/** The raw results of a replay, from which metrics are computed. */
export interface ReplayOutcome {
  /** See `measuredJobsOf`: without replicas, unless the trace has nothing else, because a policy could create any number of them. */
  readonly jobs: readonly JobRecord[];
  readonly areReplicas?: boolean;
  /** The means over the window of utilization, and the energy of the whole run. */
  readonly means: Partial<UtilizationMeans>;
  /** The metrics of the placement, by name. */
  readonly placement?: ReadonlyMap<string, number>;
  readonly preemptions: number;
  readonly evictions?: number;
  readonly restartedPods?: number;
  /** Absent if the trace has no disruption budget. */
  readonly brokenBudgets?: number | undefined;
  readonly withheldPodMillis?: number;
  /** The pod-milliseconds of work that restarts discarded. */
  readonly wastedPodMillis: number;
  /** Absent if the run has neither failures nor checkpoints. */
  readonly reliability?: Reliability | undefined;
  /** Absent if no node has a price. */
  readonly cost?: number | undefined;
  /** Absent unless the nodes have a series of carbon intensity. */
  readonly carbonKg?: number | undefined;
  /** The time for which nodes ran. Absent without services and node pools. */
  readonly nodeMillis?: number | undefined;
  /** A job that waits longer than this is late. */
  readonly lateAfterMillis: number;
}

export interface Reliability {
  /** The number of times that a job lost a node. */
  failures: number;
  lostPodMillis: number;
  runPodMillis: number;
}

export type { Metric };

interface BuiltInMetric extends Metric {
  /** Returns undefined if the metric does not apply, such as a mean over no jobs. */
  of(outcome: ReplayOutcome): number | undefined;
}

/**
 * The lower bound on run time in Feitelson's bounded slowdown. Without it, very short jobs would dominate.
 */
const shortRunMillis = 10_000;

/** The metrics of a replay. To add one, add an entry here. */
export const metrics: readonly BuiltInMetric[] = [
  mean('cpu', '%', 'time-weighted mean of allocated CPU', 'neither', 'cpuPercent'),
  mean('memory', '%', 'time-weighted mean of allocated memory', 'neither', 'memoryPercent'),
  mean('gpu', '%', 'time-weighted mean of allocated GPUs', 'neither', 'gpuPercent'),
  mean('fragmented', '%', 'GPUs that are free but unusable by the next pod', 'less', 'fragmentedPercent'),
  { ...mean('pending', 'pods', 'time-weighted mean of pending pods', 'less', 'pendingPods'), isCost: true },
  mean('nodes-on', 'nodes', 'nodes that run at least one job', 'less', 'nodesOn'),
  {
    ...mean(
      'single-node',
      'apps',
      'applications with several replicas, all on one node',
      'less',
      'singleNode',
    ),
    showsZero: true,
  },
  {
    name: 'energy',
    unit: 'kWh',
    about:
      'energy of the whole run: by default 200 W for a node with pods, 400 W at full CPU allocation, and 300 W per allocated GPU',
    better: 'less',
    of: ({ means }) => means.energyKwh,
  },
  {
    name: 'carbon',
    unit: 'kg',
    about: 'emissions of the energy, at the intensity of the series carbon',
    better: 'less',
    of: ({ carbonKg }) => carbonKg,
  },
  startedJobsMetric('wait', 's', 'mean time that a job was pending, also after preemptions', waitOf, meanOf),
  startedJobsMetric('wait-p99', 's', '99th percentile of the time that a job was pending', waitOf, (values) =>
    quantile(values, 0.99),
  ),
  {
    ...startedJobsMetric('wait-max', 's', 'longest time that a job was pending', waitOf, largest),
    isCost: true,
  },
  completedJobsMetric('jct', 's', 'mean job completion time, from submission to end', completionOf, meanOf),
  completedJobsMetric('jct-p99', 's', '99th percentile of the job completion time', completionOf, (values) =>
    quantile(values, 0.99),
  ),
  {
    name: 'slowdown',
    unit: '×',
    about: 'mean bounded slowdown: completion time divided by run time (at least 10 s)',
    better: 'less',
    covers: 'completed',
    isCost: true,
    of: ({ jobs, areReplicas }) => {
      const values = areReplicas ? jobs.map(replicaSlowdownOf) : jobs.filter(hasEnded).map(slowdownOf);
      return values.length === 0 ? undefined : meanOf(values);
    },
  },
  {
    name: 'makespan',
    unit: 'h',
    about: 'time from the first submission to the last completion',
    better: 'less',
    covers: 'completed',
    of: ({ jobs }) => {
      const ends = jobs.filter(hasEnded).map(({ endMillis }) => endMillis);
      return ends.length === 0 ? undefined : (largest(ends) - jobs[0]!.submitMillis) / 3.6e6;
    },
  },
  {
    name: 'fairness',
    unit: '0 to 1',
    about: 'Jain’s fairness index over each tenant’s reciprocal mean slowdown',
    better: 'more',
    covers: 'completed',
    of: ({ jobs }) => {
      const byTenant = new Map<string, number[]>();
      for (const job of jobs.filter(hasEnded)) {
        byTenant.getOrInsert(job.tenant, []).push(slowdownOf(job));
      }
      const served = [...byTenant.values()].map((slowdowns) => 1 / meanOf(slowdowns));
      if (served.length === 0) return undefined;
      const sum = served.reduce((total, one) => total + one, 0);
      return sum ** 2 / (served.length * served.reduce((total, one) => total + one ** 2, 0));
    },
  },
  {
    name: 'late',
    unit: '% of jobs',
    about: 'jobs that waited longer than --late-after or never started',
    better: 'less',
    of: ({ jobs, lateAfterMillis }) =>
      (100 * jobs.filter((job) => !hasStarted(job) || job.waitMillis > lateAfterMillis).length) /
      Math.max(1, jobs.length),
  },
  {
    name: 'not-started',
    unit: 'jobs',
    about: 'jobs that left before starting or were still pending at the end',
    better: 'less',
    of: ({ jobs }) => jobs.filter((job) => !hasStarted(job)).length,
  },
  {
    name: 'unfinished',
    unit: 'jobs',
    about: 'jobs that did not complete, which jct, slowdown, makespan and fairness exclude',
    better: 'less',
    isCost: true,
    of: ({ jobs }) => jobs.filter((job) => job.unfinished !== undefined).length,
  },
  {
    name: 'restarts',
    unit: 'pods',
    about: 'pods that were stopped by any preemption, eviction, resize or lost node',
    better: 'less',
    isCost: true,
    of: ({ restartedPods }) => restartedPods ?? 0,
  },
  {
    name: 'withheld',
    unit: 'pod hours',
    about: 'run time of pods that got less than they request, weighted by the largest share that they lacked',
    better: 'less',
    isCost: true,
    of: ({ withheldPodMillis = 0 }) => withheldPodMillis / 3.6e6,
  },
  {
    name: 'preemptions',
    unit: 'pods',
    about: 'pods evicted by preemption',
    better: 'less',
    of: ({ preemptions }) => preemptions,
  },
  {
    name: 'evictions',
    unit: 'pods',
    about: 'pods that the policy evicted to place them again',
    better: 'less',
    of: ({ evictions }) => evictions ?? 0,
  },
  {
    name: 'broken-budgets',
    unit: 'preemptions',
    about: 'preemptions that left a disruption budget with too few healthy pods',
    better: 'less',
    isCost: true,
    of: ({ brokenBudgets }) => brokenBudgets,
  },
  {
    name: 'wasted',
    unit: 'pod hours',
    about: 'work discarded by restarts, and the overhead of preemptions and checkpoints',
    better: 'less',
    isCost: true,
    of: ({ wastedPodMillis }) => wastedPodMillis / 3.6e6,
  },
  {
    name: 'failures',
    unit: 'restarts',
    about: 'times that a job lost a node',
    better: 'less',
    of: ({ reliability }) => reliability?.failures,
  },
  {
    name: 'lost-work',
    unit: 'pod hours',
    about: 'work discarded by restarts',
    better: 'less',
    of: ({ reliability }) => reliability && reliability.lostPodMillis / 3.6e6,
  },
  {
    name: 'goodput',
    unit: '%',
    about: 'share of the pods’ run time that was not wasted',
    better: 'more',
    of: ({ reliability, wastedPodMillis }) =>
      reliability?.runPodMillis
        ? Math.max(0, 100 - (100 * wastedPodMillis) / reliability.runPodMillis)
        : undefined,
  },
  {
    name: 'cost',
    unit: 'currency',
    about: 'price of the nodes from the first submission to the end of the run',
    better: 'less',
    of: ({ cost }) => cost,
  },
  {
    name: 'node-hours',
    unit: 'h',
    about: 'time for which the nodes ran, without those that their pool had stopped',
    better: 'less',
    of: ({ nodeMillis }) => nodeMillis && nodeMillis / 3.6e6,
  },
  ...placementMetrics.map((metric): BuiltInMetric => ({
    ...metric,
    of: ({ placement }) => placement?.get(metric.name),
  })),
];

type Started = JobRecord & { readonly startMillis: number };
type Ended = Started & { readonly endMillis: number };

function hasStarted(job: JobRecord): job is Started {
  return job.startMillis !== null;
}

function hasEnded(job: JobRecord): job is Ended {
  return hasStarted(job) && job.endMillis !== null;
}

function waitOf({ waitMillis }: Started): number {
  return waitMillis / 1000;
}

function completionOf({ submitMillis, endMillis }: Ended): number {
  return (endMillis - submitMillis) / 1000;
}

function slowdownOf(job: Ended): number {
  const run = Math.max(job.runMillis ?? 0, shortRunMillis) / 1000;
  return Math.max(1, completionOf(job) / run);
}

/** A replica has no run time of its own, so this compares its lifetime with the time for which it ran. */
function replicaSlowdownOf(job: JobRecord): number {
  const ranMillis = runsOf(job).reduce((sum, { startMillis, endMillis }) => sum + endMillis - startMillis, 0);
  return Math.max(1, (job.waitMillis + ranMillis) / Math.max(ranMillis, shortRunMillis));
}

function mean(
  name: string,
  unit: string,
  about: string,
  better: Metric['better'],
  key: keyof UtilizationMeans,
): BuiltInMetric {
  return { name, unit, about, better, window: 'utilizationEndMillis', of: ({ means }) => means[key] };
}

function startedJobsMetric(
  name: string,
  unit: string,
  about: string,
  valueOf: (job: Started) => number,
  sum: (values: readonly number[]) => number,
): BuiltInMetric {
  const of = ({ jobs }: ReplayOutcome): number | undefined => {
    const values = jobs.filter(hasStarted).map(valueOf);
    return values.length === 0 ? undefined : sum(values);
  };
  return { name, unit, about, better: 'less', covers: 'started', of };
}

function completedJobsMetric(
  name: string,
  unit: string,
  about: string,
  valueOf: (job: Ended) => number,
  sum: (values: readonly number[]) => number,
): BuiltInMetric {
  const of = ({ jobs }: ReplayOutcome): number | undefined => {
    const values = jobs.filter(hasEnded).map(valueOf);
    return values.length === 0 ? undefined : sum(values);
  };
  return { name, unit, about, better: 'less', covers: 'completed', of };
}

function largest(values: readonly number[]): number {
  return values.reduce((most, value) => Math.max(most, value), -Infinity);
}
