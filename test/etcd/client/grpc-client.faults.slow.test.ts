import { describe, it } from 'vitest';

import { expectSeedsToPass, seedsOf } from '../fault-harness.ts';
import { ClientFaultRun } from './grpc-client.faults.ts';

/** The number of seeds. For a soak run, set SEEDS=500, and FIRST_SEED to start at another seed. */
const count = Number(process.env['SEEDS'] ?? 6);
/**
 * Seeds that detect specific bugs: retrying a put or transaction that may have taken effect (24, 10), a
 * member without a quorum reporting a valid token as invalid (1048), and two concurrent streams (1252).
 */
const regressionSeeds: readonly number[] = [10, 24, 1048, 1252];

const seeds = seedsOf(count, regressionSeeds);

describe('gRPC clients of a store under faults', () => {
  it(
    `observe no violation of the store's guarantees, with ${seeds.length} seeds`,
    async () => {
      const coverage = await expectSeedsToPass(seeds, (seed) => new ClientFaultRun(seed), 'compacted');
      if (count !== 6) console.log(coverage);
    },
    300_000 + count * 5000,
  );
});
