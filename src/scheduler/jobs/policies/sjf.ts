import type { JobInfo, QueuePolicyDefinition } from '../queue-policy.ts';

/** Shortest job first, without preemption. Jobs without an estimate come last. */
export const sjf: QueuePolicyDefinition<{ blocking: boolean; clairvoyant: boolean }> = {
  name: 'sjf',
  about: 'starts the job with the shortest estimate first',
  parameters: { blocking: true, clairvoyant: false },
  create({ blocking, clairvoyant }) {
    const lengthOf = (job: JobInfo): number => (clairvoyant ? job.runMillis : job.estimateMillis);
    return {
      blocking,
      clairvoyant,
      order: (a, b) => (lengthOf(a) === lengthOf(b) ? 0 : lengthOf(a) - lengthOf(b)),
    };
  },
};
