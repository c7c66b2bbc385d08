import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { must } from '../../src/base/assert.ts';
import { packageDirectory } from '../../src/host/program.ts';
import type { Mutant } from './mutant.ts';
import type { Trial } from './trial-process.ts';

/** Holds the reduced scenarios of past bugs. Each file's header describes the bug and gives the seed to run. */
export const regressionDirectory = 'test/sim/found';

const witnessSeedsDefault = 5;
const witnessCpuSecondsMax = 300;

/** Returns the seed in the header of a regression scenario. `scenario` is a path from the repository's root. */
export function readPinnedSeed(scenario: string): number {
  const match = /^#.*\bseed (\d+)\./m.exec(readFileSync(join(packageDirectory, scenario), 'utf8'));
  return Number(must(match, () => `${scenario} has no seed: add "Run with seed N." to its header`)[1]);
}

/** Returns the trial in which a witness must fail with its mutant. */
export function witnessTrial({ witnessSeeds = witnessSeedsDefault }: Mutant, scenario: string): Trial {
  const pinned = dirname(scenario) === regressionDirectory ? readPinnedSeed(scenario) : undefined;
  return {
    source: { type: 'file', file: join(packageDirectory, scenario) },
    firstSeed: pinned ?? 1,
    lastSeed: pinned ?? witnessSeeds,
    cpuSecondsMax: witnessCpuSecondsMax,
  };
}
