import { describe, it } from 'vitest';

import { isThorough } from '../../thorough.ts';
import { expectSeedsToPass, seedsOf } from '../fault-harness.ts';
import { ClientFaultRun } from './grpc-client.faults.ts';

/** How many seeds; a soak asks for more with SEEDS=500, and goes on from another with FIRST_SEED. */
const count = Number(process.env['SEEDS'] ?? (isThorough ? 6 : 2));
/**
 * Seeds that find it when a put or a transaction that may have been done is said again (24, 10), and old bugs when they are
 * put back: a good token called invalid by a member without a quorum (1048), two streams at once (1252).
 */
const regressionSeeds: readonly number[] = [10, 24, 1048, 1252];

const seeds = seedsOf(count, regressionSeeds);

describe('gRPC clients of a store under faults', () => {
  it(
    `see a store that keeps its promises, with ${seeds.length} seeds`,
    async () => {
      const coverage = await expectSeedsToPass(seeds, (seed) => new ClientFaultRun(seed), 'compacted');
      if (count !== 6) console.log(coverage);
    },
    60_000 + count * 5000,
  );
});
