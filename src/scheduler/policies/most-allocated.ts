import { nodeResourcesFit } from '../plugins/node-resources-fit.ts';
import { scoredBy } from './policy.ts';

/** Packs pods: prefers the node that would have the least CPU and memory left. */
export const mostAllocated = scoredBy(
  'most-allocated',
  nodeResourcesFit({ scoringStrategy: { type: 'MostAllocated' } }),
);
