import type { JobInfo, QueuePolicy, QueuePolicyDefinition } from '../queue-policy.ts';
import { preemptiveParameters, PreemptiveScheduler } from './preemptive.ts';

export const remainingParameters = { clairvoyant: true, ...preemptiveParameters };
export type RemainingParameters = typeof remainingParameters;

/** Shortest remaining time first. */
export const srtf: QueuePolicyDefinition<RemainingParameters> = {
  name: 'srtf',
  about: 'runs the jobs with the shortest remaining time, and preempts the others',
  parameters: remainingParameters,
  create: (parameters) => shortestRemainingFirst(parameters, () => 1),
};

/** Ranks jobs by remaining time times weight. Without `clairvoyant`, that time is what is left of the estimate. */
export function shortestRemainingFirst(
  parameters: RemainingParameters,
  weightOf: (job: JobInfo) => number,
): QueuePolicy {
  const { clairvoyant } = parameters;
  const scheduler = new PreemptiveScheduler(
    parameters,
    (job) =>
      weightOf(job) *
      (clairvoyant ? job.remainingMillis : Math.max(0, job.estimateMillis - job.attainedMillis)),
  );
  return { clairvoyant, preemption: scheduler.preemption, schedule: (pass) => void scheduler.schedule(pass) };
}
