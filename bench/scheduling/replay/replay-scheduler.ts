import type { Node } from '../../../src/api/types/node.ts';
import type { ObjectInput } from '../../../src/scheduler/core.ts';
import type { Descheduler } from '../../../src/scheduler/descheduling.ts';
import type { Profile } from '../../../src/scheduler/framework.ts';
import type { Allocation, JobSpec } from '../../../src/scheduler/jobs/job.ts';
import type { PreemptionCost } from '../../../src/scheduler/jobs/queue-policy.ts';
import type { SpeedModel } from '../../../src/scheduler/jobs/speed-model.ts';
import type { PodView } from '../../../src/scheduler/state/pod-view.ts';

/** Pods of one job on one node. */
export type Placed = Omit<Allocation, 'entry'>;

/** Where one pod is bound. */
export interface Place {
  readonly nodeName: string;
  readonly devices: readonly number[];
}

/** A decision about a job. The scheduler has already applied it to `job.progress`. */
export type ReplayDecision =
  | { readonly type: 'start'; readonly job: JobSpec; readonly allocations: readonly Placed[] }
  | { readonly type: 'preempt'; readonly job: JobSpec; readonly isEviction?: true }
  | { readonly type: 'charge'; readonly job: JobSpec }
  /** The job cannot start on submission. Reported once per job. */
  | { readonly type: 'wait'; readonly job: JobSpec; readonly reason: string };

export interface ReplaySchedulerOptions {
  readonly profile: Profile;
  readonly seed: number;
  readonly preemption: PreemptionCost;
  readonly speedModel: SpeedModel | undefined;
}

/** What the event loop of a replay needs from a scheduler. */
export interface ReplayScheduler {
  useProfile(profile: Profile): void;
  setObject(input: ObjectInput, nowMillis: number): void;
  setNode(node: Node, residents: readonly PodView[], nowMillis: number): void;
  /** Does not stop the node's jobs. Returns those that must be requeued before the next decision. */
  removeNode(name: string, nowMillis: number): readonly JobSpec[] | void;
  submit(job: JobSpec, nowMillis: number): void;
  /** Submits a job whose pods are already bound, and returns its allocations. No filter runs. */
  adopt(job: JobSpec, places: readonly Place[], nowMillis: number): readonly Placed[];
  end(job: JobSpec, state: 'completed' | 'cancelled', nowMillis: number): void;
  /** Returns a running job to the queue. */
  requeue(job: JobSpec, nowMillis: number, cost: PreemptionCost): void;
  /** Returns the next decisions, or none if there is nothing more to decide at this time. */
  decide(nowMillis: number): readonly ReplayDecision[];
  /** Returns the jobs whose pods the descheduler wants to move. Absent with a queue policy. */
  selectJobs?(descheduler: Descheduler, nowMillis: number): readonly JobSpec[];
  nextWakeMillis(): number | undefined;
}
