import type { Mutant } from '../mutant.ts';

/** Bugs in the workload controllers, eviction and garbage collection. */
export const controllerMutants: readonly Mutant[] = [];
