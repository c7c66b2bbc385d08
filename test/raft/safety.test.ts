import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { generator } from './network.ts';
import { FaultyCluster } from '../../sim/swarm/component/raft/faulty-cluster.ts';

/** Set `SEEDS=5000` to run that many seeds instead of 80. */
const seeds = Number(process.env['SEEDS'] ?? 80);
const stepsPerRun = 10_000;
/** One run takes about 30 ms. */
const timeoutMillis = 30_000 + seeds * 200;

const anyNumber = fc.integer({ min: 0, max: 2 ** 31 - 1 });

describe('Raft figure 3 under faults', () => {
  let applied = 0;
  let readsServed = 0;

  function runSeed(seed: number): void {
    const world = new FaultyCluster(seed);
    const random = generator(seed);
    let step = 0;
    try {
      for (; step < stepsPerRun; step++) world.step(random(2 ** 31));
      world.healAndConverge();
    } catch (cause) {
      throw new Error(`seed ${seed}, step ${step}: ${String(cause)}`, { cause });
    }
    applied += world.checker.appliedMax;
    readsServed += world.checker.readsServed;
  }

  for (let part = 0; part < 8; part++) {
    const first = Math.floor((seeds * part) / 8) + 1;
    const last = Math.floor((seeds * (part + 1)) / 8);
    it(
      `holds for seeds ${first} to ${last}`,
      () => {
        for (let seed = first; seed <= last; seed++) runSeed(seed);
      },
      timeoutMillis,
    );
  }

  it.each([
    [245, 'ends without a leader unless vote rejections carry the commit index'],
    [348, 'elects a non-member if members campaign with unapplied conf changes'],
  ])('holds for seed %i, which %s', runSeed);

  it('was not vacuous', () => {
    expect(applied).toBeGreaterThan(20 * seeds);
    expect(readsServed).toBeGreaterThan(5 * seeds);
  });

  it(
    'holds for generated step sequences, and shrinks a failing one',
    async () => {
      await fc.assert(
        fc.property(anyNumber, fc.array(anyNumber, { maxLength: 5000, size: 'max' }), (seed, choices) => {
          const world = new FaultyCluster(seed);
          for (const choice of choices) world.step(choice);
          world.healAndConverge();
        }),
        // Limit the time spent on shrinking.
        { numRuns: Math.max(50, seeds / 10), plugins: [fc.interruptAfterTimeLimit(timeoutMillis / 2)] },
      );
    },
    timeoutMillis,
  );
});
