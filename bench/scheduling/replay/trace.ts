import type { NodePods } from '../../../sim/manifests/dumps/node-pods.ts';
import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../src/api/types/policy.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import type { Elasticity } from '../../../src/scheduler/jobs/elastic/elasticity.ts';
import type { TraceSeries } from '../series/trace-series.ts';
import type { Service } from '../services/service.ts';
import type { PodUsage } from '../usage/model.ts';
import type { Place } from './replay-scheduler.ts';

/**
 * A cluster's nodes and the jobs submitted to it, either read from a recorded trace (see ../traces) or
 * generated. Every policy gets the same trace, so that they are compared on common random numbers.
 */
export interface Trace {
  /** The source, as the user specified it. */
  readonly name: string;
  readonly nodes: readonly Node[];
  /** A dump's other objects that plugins look up, such as Services and volumes. */
  readonly objects?: readonly ObjectInput[];
  /** A dump's budgets, which limit the consolidation of pools. */
  readonly budgets?: readonly PodDisruptionBudget[];
  /** A dump's DaemonSets and static pods. They are not jobs: each node runs its own for as long as it is up. */
  readonly nodePods?: NodePods;
  /** The usage of those pods, by `namespace/name`. Only its first values count. */
  readonly residentUsage?: ReadonlyMap<string, PodUsage>;
  /** Set if the jobs are the present state of a cluster, and not its history. Utilization is then the final one. */
  readonly isSnapshot?: true;
  /** The workloads whose replicas change during a replay. */
  readonly services?: readonly Service[];
  readonly series?: TraceSeries;
  /** The objects that a table of services or the generator stands for. */
  readonly manifests?: readonly object[];
  /** In order of submission. A replay appends the replicas that it creates to its own copy. */
  readonly jobs: readonly Job[];
  /** The SHA-256 hash of the trace's files. Absent for a generated trace without series. */
  readonly sha256?: string;
  /** Set if jobs have `recordedWaitMillis`, and the times between submissions are those of the log. */
  readonly hasRecordedStarts?: true;
  /** What became of each row of the source. Present for every trace from `readTraceSource`. */
  readonly accounting?: TraceAccounting;
}

/** Every row is in exactly one of `accepted`, `merged` and `dropped`. The counts cover the whole file. */
export interface TraceAccounting {
  /** The rows that were read, without the header and blank lines. */
  readonly rows: number;
  /** The rows that became jobs, before `skip`, `first`, `window` and `resample` selected among them. */
  readonly accepted: number;
  /** The rows that belong to the job of another row, such as the further pods of a gang. */
  readonly merged: number;
  readonly dropped: readonly RowCount[];
  /** The accepted jobs that differ from their rows. A job may be counted for several reasons. */
  readonly changed: readonly RowCount[];
  /** The number of jobs in the trace, after the selection. */
  readonly selected: number;
  /** For a trace in dates or Unix timestamps, the Unix time that became time 0 of the run. */
  readonly originMillis?: number;
  /** The factor by which `--load` multiplied the times between submissions. */
  readonly arrivalScale?: number;
}

export interface RowCount {
  readonly reason: string;
  readonly count: number;
  /** The first few rows, such as `line 17`. */
  readonly examples: readonly string[];
}

/** A gang of pods: either all of them are scheduled or none is. */
export interface Job {
  readonly name: string;
  /** The owner, for the fairness metric. */
  readonly tenant: string;
  readonly submitMillis: number;
  readonly podCount: number;
  /** The template of the job's pods. Jobs with equal pods share the object, so its name means nothing. */
  readonly pod: Pod;
  /** The template of each pod, if they differ. The largest come first, and `pod` is the first. */
  readonly pods?: readonly Pod[];
  /** One entry for all pods, or one for each. A pod without one uses what it requests. */
  readonly usage?: readonly (PodUsage | undefined)[];
  /** The node to which each pod is already bound on submission. */
  readonly boundTo?: readonly Place[];
  /** Makes `runMillis` an amount of work, which other sizes and nodes do at other speeds. Excludes `pods`. */
  readonly elastic?: Elasticity;
  /** The run time after the start. Infinity means that the job runs until `leavesAtMillis`. */
  readonly runMillis: number;
  /** The time from the submission to the start in the log. Infinity if the job was cancelled before it. */
  readonly recordedWaitMillis?: number;
  /** The run time that the user stated, if the trace records one. */
  readonly estimateMillis?: number;
  /** Other facts about the job, such as `model`. Policies see them as labels of the job and its pods. */
  readonly labels?: Readonly<Record<string, string>>;
  /** The index of the service of which it is a replica. */
  readonly service?: number;
  /** The indexes of the jobs that must complete before this one is queued. */
  readonly after?: readonly number[];
  /** The time at which the job is deleted, whether or not it has started. */
  readonly leavesAtMillis?: number;
}
