import { defaultPlugins } from '../plugins/registry.ts';
import { policy } from './policy.ts';

/** Selects the first feasible node in name order. It is the placement of a queue policy that names none. */
export const firstFit = policy(
  'first-fit',
  defaultPlugins.map(({ plugin }) => ({ plugin, weight: 0 })),
);
