import type { QueuePolicyDefinition } from '../queue-policy.ts';

/** First come, first served. With `blocking=false`, later jobs pass one that does not fit, and may starve it. */
export const fcfs: QueuePolicyDefinition<{ blocking: boolean }> = {
  name: 'fcfs',
  about: 'starts jobs in the order of submission',
  parameters: { blocking: true },
  create: ({ blocking }) => ({ blocking }),
};
