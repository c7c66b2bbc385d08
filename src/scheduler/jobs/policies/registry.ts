import type { QueuePolicyDefinition } from '../queue-policy.ts';
import { fcfs } from './fcfs.ts';
import { sjf } from './sjf.ts';

/** All built-in queue policies. To add one, create its file and list it here. */
export const queuePolicies: readonly QueuePolicyDefinition[] = [fcfs, sjf];
