import { describe, it } from 'vitest';

import { isThorough } from '../thorough.ts';
import { expectSeedsToPass, seedsOf } from './fault-harness.ts';
import { FaultRun } from './faults.ts';

/** How many seeds; a soak asks for more with SEEDS=500, and goes on from another with FIRST_SEED. */
const count = Number(process.env['SEEDS'] ?? (isThorough ? 10 : 3));
/**
 * Seeds that find old bugs when they are put back: what an unfinished fsync leaves in the page cache (29, 40, 46),
 * and leases that an old leader ends (109, 183, 240).
 */
const regressionSeeds: readonly number[] = [29, 40, 46, 109, 183, 240];

const seeds = seedsOf(count, regressionSeeds);

describe('a store under faults', () => {
  it(
    `keeps its promises with ${seeds.length} seeds`,
    async () => {
      const coverage = await expectSeedsToPass(seeds, (seed) => new FaultRun(seed), 'installed');
      if (count !== 10) console.log(coverage);
    },
    60_000 + count * 4000,
  );
});
