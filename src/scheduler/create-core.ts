import { SchedulerCore, type Action, type Input } from './core.ts';
import { JobAdmission, type AdmissionOptions } from './jobs/admission/job-admission.ts';
import type { JobResize } from './jobs/admission/job-sizes.ts';
import type { JobPreemption } from './jobs/admission/leaving-pods.ts';

export type SchedulerAction = Action | JobPreemption | JobResize;

/** The state machine that a cluster's scheduler drives. */
export interface ClusterCore extends Pick<SchedulerCore, 'nextWakeMillis' | 'pendingCounts'> {
  step(input: Input): readonly SchedulerAction[];
  /** Absent behind a queue policy, which moves pods itself. */
  snapshotAt?: SchedulerCore['snapshotAt'];
}

/** Returns the scheduler core, behind the queue policy if a profile has one. */
export function createCore(options: AdmissionOptions): SchedulerCore | JobAdmission {
  for (const [schedulerName, { queue }] of options.profiles)
    if (queue !== undefined) return new JobAdmission(schedulerName, options);
  return new SchedulerCore(options);
}
