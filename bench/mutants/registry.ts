import { controllerMutants } from './definitions/controllers.ts';
import { componentMutants } from './definitions/components.ts';
import { damagedLogMutants } from './definitions/damaged-log.ts';
import { hostStepMutants } from './definitions/host-steps.ts';
import { guardMutants } from './definitions/guards.ts';
import { keyspaceMutants } from './definitions/keyspace.ts';
import { oneHistoryMutants } from './definitions/one-history.ts';
import { raftMutants } from './definitions/raft.ts';
import { regressionMutants } from './definitions/regressions.ts';
import { storageMutants } from './definitions/storage.ts';
import type { Mutant } from './mutant.ts';

/** Bugs in the store. */
export const storeMutants: readonly Mutant[] = [
  ...raftMutants,
  ...storageMutants,
  ...damagedLogMutants,
  ...keyspaceMutants,
  ...oneHistoryMutants,
];

/** Bugs above the store. */
export const clusterMutants: readonly Mutant[] = [
  ...controllerMutants,
  ...componentMutants,
  ...hostStepMutants,
  ...guardMutants,
  ...regressionMutants,
];

export const mutants: readonly Mutant[] = [...storeMutants, ...clusterMutants];
