import { describe, it } from 'vitest';

import { expectSeedsToPass, seedsOf } from './fault-harness.ts';
import { FaultRun } from './faults.ts';

/** The number of seeds. For a soak run, set SEEDS=500, and FIRST_SEED to start at another seed. */
const count = Number(process.env['SEEDS'] ?? 10);
/**
 * Seeds that detect specific bugs: trusting what an unfinished fsync left in the page cache (29, 40, 46), and
 * a deposed leader revoking leases (109, 183, 240).
 */
const regressionSeeds: readonly number[] = [29, 40, 46, 109, 183, 240];

const seeds = seedsOf(count, regressionSeeds);

describe('a store under faults', () => {
  it(
    `violates no guarantee with ${seeds.length} seeds`,
    async () => {
      const coverage = await expectSeedsToPass(seeds, (seed) => new FaultRun(seed), 'installed');
      if (count !== 10) console.log(coverage);
    },
    300_000 + count * 4000,
  );
});
