import type { CauseName } from '../../cluster/causes/table.ts';
import { containerPatches } from './container-patches.ts';
import type { ConditionalPatch } from './patch.ts';
import { replicaPatches } from './replica-patches.ts';
import { routePatches } from './route-patches.ts';

/** The table of causes guarantees that a finding has the details that its patches need. */
export const patches = { ...routePatches, ...containerPatches, ...replicaPatches } as Partial<
  Record<CauseName, readonly ConditionalPatch[]>
>;
