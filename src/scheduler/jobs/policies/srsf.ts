import type { QueuePolicyDefinition } from '../queue-policy.ts';
import { processorsOf } from './sizes.ts';
import { remainingParameters, shortestRemainingFirst, type RemainingParameters } from './srtf.ts';

/** Shortest remaining service first (Gu et al., NSDI'19). Service is time multiplied by GPUs, or else by CPUs. */
export const srsf: QueuePolicyDefinition<RemainingParameters> = {
  name: 'srsf',
  about: 'runs the jobs with the least remaining time * size, and preempts the others',
  parameters: remainingParameters,
  create: (parameters) => shortestRemainingFirst(parameters, processorsOf),
};
