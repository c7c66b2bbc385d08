import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { RandomStream } from '../../sim/engine/core/random-streams.ts';
import { FaultyCluster } from '../../sim/swarm/component/raft/faulty-cluster.ts';
import { ProgressChecks } from '../../sim/swarm/component/raft/progress-checks.ts';
import { generateSettings } from '../../sim/swarm/component/raft/settings.ts';

/** Set `SEEDS=5000` to run that many seeds instead of 80. */
const seeds = Number(process.env['SEEDS'] ?? 80);
const movesPerRun = 6000;
/** One run takes about 30 ms. */
const timeoutMillis = 30_000 + seeds * 200;

const anyNumber = fc.integer({ min: 0, max: 2 ** 31 - 1 });

function check(rule, holds, message) {
  if (!holds) throw new Error(`${rule.name}: ${message()}`);
}

const settingsOf = (seed: number) => generateSettings(new RandomStream(`${seed}`));

describe('Raft figure 3 under faults', () => {
  let applied = 0;
  let readsServed = 0;

  function runSeed(seed: number): void {
    const world = new FaultyCluster(settingsOf(seed), check);
    try {
      world.move(seed, movesPerRun);
      new ProgressChecks(world, check, seed).run();
    } catch (cause) {
      throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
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
    [2896, 'ends without a leader unless vote rejections carry the commit index'],
    [24, 'fails if members campaign with unapplied conf changes'],
  ])('holds for seed %i, which %s', runSeed);

  it('varies the size, the learners, PreVote and CheckQuorum', () => {
    const all = Array.from({ length: 80 }, (_, i) => settingsOf(i + 1));
    expect(new Set(all.map(({ voters }) => voters))).toEqual(new Set([1, 2, 3, 4, 5, 6, 7]));
    expect(
      new Set(all.map(({ learners, config }) => `${learners > 0} ${config.preVote} ${config.checkQuorum}`))
        .size,
    ).toBe(8);
  });

  it('was not vacuous', () => {
    expect(applied).toBeGreaterThan(20 * seeds);
    expect(readsServed).toBeGreaterThan(5 * seeds);
  });

  it(
    'holds for generated step sequences, and shrinks a failing one',
    async () => {
      await fc.assert(
        fc.property(anyNumber, fc.array(anyNumber, { maxLength: 500, size: 'max' }), (seed, choices) => {
          const world = new FaultyCluster(settingsOf(seed), check);
          for (const choice of choices) world.move(choice, 10);
          new ProgressChecks(world, check, seed).run();
        }),
        // Limit the time spent on shrinking.
        { numRuns: Math.max(50, seeds / 10), plugins: [fc.interruptAfterTimeLimit(timeoutMillis / 2)] },
      );
    },
    timeoutMillis,
  );
});
