import type { Mutant } from '../mutant.ts';

/** Bugs in the API server, informers, the scheduler, the kubelet and service routing. */
export const componentMutants: readonly Mutant[] = [];
