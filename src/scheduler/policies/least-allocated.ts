import { nodeResourcesFit } from '../plugins/node-resources-fit.ts';
import { scoredBy } from './policy.ts';

/** Spreads pods: prefers the node that would have the most CPU and memory left. */
export const leastAllocated = scoredBy(
  'least-allocated',
  nodeResourcesFit({ scoringStrategy: { type: 'LeastAllocated' } }),
);
